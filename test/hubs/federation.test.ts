/** Runs two regions as separate processes and tests discovery, replication and request forwarding. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { until } from "../planet/local-planet.ts";
import { everyoneAlive, everyoneSynced, hubsSeenFrom, registration, sendTestMessage } from "./answers.ts";
import { call, type Planet, type Region, SOON } from "./region.ts";
import { ALL_HUBS, startTwoRegions } from "./two-regions.ts";

let planet: Planet;
let us: Region;
let eu: Region;

beforeAll(async () => {
  ({ planet, us, eu } = await startTwoRegions());
}, 60_000);

afterAll(() => planet?.stop());

test("every hub sees all hubs of both regions as alive", async () => {
  for (const region of planet.regions) {
    const seen = await everyoneAlive(region, ALL_HUBS.length);
    expect([...seen.keys()].sort()).toEqual(ALL_HUBS);
  }
});

test("an edge forwards a request to a hub of another region, which identifies itself", async () => {
  const { status, body } = await call(us, "/hubs/local-lon/health");
  expect(status).toBe(200);
  expect(body).toMatchObject({ node_id: "local-lon", region: "eu-west" });
});

test("AUDIT-12: another region lists each of an admin's deletions, also those that the ring only counts", async () => {
  await everyoneAlive(us, ALL_HUBS.length);
  const keys = Array.from({ length: 12 }, (_, i) => `audited-${i}`);
  for (const key of keys) {
    const path = `/hubs/local-lon/api/state/${key}?consistency=eventual`;
    await call(eu, path, { method: "PUT", role: "admin", body: { type: "lww", op: "set", value: 1 } });
    await call(eu, path, { method: "DELETE", role: "admin" });
  }
  const listed = async () => (await call(us, "/admin/audit?action=state&administrative=true", { role: "admin" })).body;
  const entries = keys.toReversed().map((target) => ({ action: "state.delete", target, count: 1 }));
  await expect.poll(listed).toMatchObject({ entries, reach: { gaps: [] } });
});

test("an unknown hub returns 404 hub_unknown", async () => {
  await everyoneSynced(us, ["local-nyc", "regional-us", "global-hub"]);
  const { status, body } = await call(us, "/hubs/local-atlantis/health");
  expect(status).toBe(404);
  expect(body).toMatchObject({ code: "hub_unknown", status: 404 });
});

test("a cluster is owned by a hub near it and routable from every region", async () => {
  const registered = await call(us, "/api/clusters", {
    method: "POST",
    role: "operator",
    body: registration("paris-1", "eu-west", "checkout"),
  });
  expect(registered.status).toBe(201);
  expect((registered.body as { hub_id: string }).hub_id).toMatch(/^(local-lon|regional-eu)$/);
  for (const region of planet.regions) {
    const route = await until(`a route from ${region.id}`, SOON, async () => {
      const answer = await call(region, "/api/route?service=checkout&from=Nairobi&explain=1");
      return answer.status === 200 ? answer : undefined;
    });
    expect(route.body).toMatchObject({
      chosen: { cluster_id: "paris-1", region: "eu-west" },
      position: { source: "place" },
    });
    expect(route.headers.get("server-timing")).toMatch(/^hub;dur=\d/);
  }
  const again = await call(us, "/api/clusters", {
    method: "POST",
    role: "operator",
    body: registration("paris-1", "eu-west", "checkout"),
  });
  expect(again.status).toBe(200);
});

test("a cluster that leaves is gone from the routes of every region", async () => {
  expect((await call(us, "/api/clusters/paris-1", { method: "DELETE", role: "operator" })).status).toBe(204);
  for (const region of planet.regions) {
    await until(`no route from ${region.id}`, SOON, async () => {
      const { status } = await call(region, "/api/route?service=checkout");
      return status === 404;
    });
  }
});

test("a test message reaches every hub, with a receipt from each", async () => {
  const report = await sendTestMessage(us);
  expect(report.delivered.map(({ hub_id }) => hub_id).sort()).toEqual(ALL_HUBS);
});

test("a hub whose storage write fails acknowledges nothing and restarts from its stored state", async () => {
  const kept = registration("london-1", "eu-west", "search");
  const post = { method: "POST", role: "operator" } as const;
  expect((await call(eu, "/hubs/local-lon/api/clusters", { ...post, body: kept })).status).toBe(201);
  const before = (await hubsSeenFrom(us)).get("local-lon")?.incarnation ?? Number.POSITIVE_INFINITY;
  await eu.sql(
    "local-lon",
    "CREATE TRIGGER full BEFORE INSERT ON records WHEN NEW.key = 'cluster/lost-1' BEGIN SELECT RAISE(ABORT, 'full'); END",
  );
  const lost = registration("lost-1", "eu-west", "search");
  expect((await call(eu, "/hubs/local-lon/api/clusters", { ...post, body: lost })).status).toBe(503);
  const after = await until("local-lon alive again", SOON, async () => {
    const seen = (await hubsSeenFrom(us)).get("local-lon");
    return seen?.state === "alive" && seen.incarnation > before ? seen : undefined;
  });
  expect(after.incarnation).toBe(before + 1);
  await eu.sql("local-lon", "DROP TRIGGER full");
  // The hub answers 404 only once it is synced.
  await until("a cluster that nobody knows", SOON, async () => {
    const { status } = await call(eu, "/hubs/local-lon/api/clusters/lost-1", { role: "viewer" });
    return status === 404;
  });
  expect((await call(us, "/api/clusters/london-1", { role: "viewer" })).body).toMatchObject({ state: "passing" });
  for (const region of planet.regions) await everyoneAlive(region, ALL_HUBS.length);
}, 60_000);

test("LINK-22: hubs replace open links that drop all traffic, and catch up afterwards", async () => {
  // Links that the others dialled come in over this region's wire, and those that it dialled over the other's.
  await Promise.all([eu.wire.lose("incoming"), us.wire.lose("outgoing")]);
  const body = registration("newark-1", "us-east", "checkout");
  expect((await call(us, "/api/clusters", { method: "POST", role: "operator", body })).status).toBe(201);
  await until("the cluster in the eyes of the deaf region", SOON, async () => {
    const { status } = await call(eu, "/hubs/regional-eu/api/clusters/newark-1", { role: "viewer" });
    return status === 200;
  });
  for (const region of planet.regions) await everyoneAlive(region, ALL_HUBS.length);
  await until("a healthy hub", SOON, async () => {
    const { status } = (await call(eu, "/hubs/regional-eu/health")).body as { status: string };
    return status === "healthy";
  });
}, 90_000);

test("partitioned regions declare each other failed and rejoin after the heal", async () => {
  for (const { wire } of planet.regions) await wire.cut();
  for (const [region, lost] of [
    [us, "regional-eu"],
    [eu, "regional-us"],
  ] as const) {
    await until(`${lost} failed in the eyes of ${region.id}`, SOON, async () => {
      const state = (await hubsSeenFrom(region)).get(lost)?.state;
      return state === "failed";
    });
  }
  const forwarded = await call(us, "/hubs/regional-eu/health");
  expect(forwarded.status).toBe(503);
  expect(forwarded.body).toMatchObject({ code: "region_unreachable", hub_id: "regional-eu" });
  for (const { wire } of planet.regions) await wire.heal();
  for (const region of planet.regions) await everyoneAlive(region, ALL_HUBS.length);
}, 60_000);

test("a restarted region keeps its stored state", async () => {
  const before = await everyoneAlive(us, ALL_HUBS.length);
  await eu.stop();
  await eu.start();
  await call(eu, "/health");
  for (const hub of ["regional-eu", "local-lon"]) {
    const last = before.get(hub)?.incarnation ?? Number.POSITIVE_INFINITY;
    await until(`${hub} alive with a higher incarnation than ${last}`, SOON, async () => {
      const seen = (await hubsSeenFrom(us)).get(hub);
      return seen?.state === "alive" && seen.incarnation > last;
    });
  }
  const { body } = await until("the cluster of the restarted region", SOON, async () => {
    const answer = await call(us, "/api/clusters/london-1", { role: "viewer" });
    return answer.status === 200 ? answer : undefined;
  });
  expect(body).toMatchObject({ services: [{ name: "search" }] });
}, 60_000);
