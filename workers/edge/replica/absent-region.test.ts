/** Every way of asking, after a restart without the region south, and at its edge after its removal. */
import { afterEach, expect, test, vi } from "vitest";
import { NEWEST_VERSION } from "../../../hub-core/base/wire/versions.ts";
import { Planet } from "./planet.test-helper.ts";
import { useVirtualTime } from "./region.test-helper.ts";

useVirtualTime();
afterEach(() => void vi.unstubAllGlobals());
vi.setConfig({ testTimeout: 120_000 });

type Edge = ReturnType<Planet["isolate"]>;

const OTHERS = ["hub-0", "hub-1", "hub-2"];
const COUNTER = "/api/state/sold?consistency=eventual";
const WATCH = "/api/watch?kinds=clusters&since=0";
const LISTS = ["/v1/catalog/services", "/v1/catalog/services?stale", "/sd/prometheus?kind=cluster"];
const waysTo = (name: string): string[] => [
  `/api/route?service=${name}`,
  `/proxy/${name}/`,
  `/dns-query?name=${name}.service.mpreg&type=SRV`,
  `/v1/health/service/${name}?stale`,
  `/v1/health/service/${name}`,
  `/v1/catalog/service/${name}?index=1`,
  `/api/clusters/${name}`,
];
const increment = (by: number) => ({ method: "PUT", body: { type: "counter", op: "increment", by } });
const offer = (name: string) => ({
  body: { cluster_id: name, endpoints: [{ url: `https://${name}.example` }], services: [{ name }] },
});

async function start(): Promise<Planet> {
  const planet = new Planet({});
  for (const [region, name, by] of [
    ["west", "near", 1],
    ["south", "far", 7],
  ] as const) {
    const edge = planet.isolate(region);
    expect((await edge("/api/clusters", { body: { ...offer(name).body, region } })).status).toBe(201);
    await edge(COUNTER, increment(by));
  }
  await planet.pass(3_000);
  return planet;
}

function restartWithoutSouth(planet: Planet): void {
  planet.outages.set("south", "fail");
  planet.hubs.restart([...OTHERS, "hub-3"], OTHERS);
}

async function decide(planet: Planet, state: string): Promise<void> {
  const body = { kind: "ballot", group: "global", key: "mpreg/regions/south", value: { state, force: true } };
  expect((await planet.isolate()("/api/consensus/proposals", { body })).status).toBeLessThan(300);
  await planet.pass(10_000);
}

async function expectAll(
  edge: Edge,
  paths: readonly string[],
  outcome: "fails" | "finds" | "omits",
  name: string,
): Promise<void> {
  for (const path of paths) {
    const { status, json, text } = await edge(path);
    const isNamed = status === 200 && (text.includes(`${name}.example`) || text.includes(`"${name}":`));
    expect
      .soft(status >= 500 || json?.Status === 2 ? "fails" : isNamed ? "finds" : "omits", `${path} ${text}`)
      .toBe(outcome);
  }
}

test("ROUTE-95: while hubs wait for a region, counters are marked and Consul's list fails", async () => {
  const planet = await start();
  restartWithoutSouth(planet);
  await planet.pass(2_000);
  const edge = planet.isolate("west");
  expect((await edge(COUNTER)).json).toMatchObject({ value: 1, synced: false });
  expect((await edge(COUNTER, increment(1))).json).toMatchObject({ value: 2, synced: false });
  expect((await edge(COUNTER, { method: "DELETE" })).json).toMatchObject({ synced: false });
  await expectAll(edge, LISTS, "fails", "far");
});

test.each(["returns", "is removed"])(
  "ROUTE-95: no answer denies what an absent region has, until it %s",
  async (end) => {
    const planet = await start();
    restartWithoutSouth(planet);
    await planet.pass(60_000);
    const edge = planet.isolate("west");
    const ofFar = [...waysTo("far"), ...LISTS];
    await expectAll(edge, [...ofFar, "/api/services/far", "/api/flags/other", "/api/state/other"], "fails", "far");
    await expectAll(edge, [...waysTo("near"), "/v1/catalog/services?dc=west"], "finds", "near");
    for (const path of ["/api/services", "/api/clusters", "/api/route?service=near", "/api/flags/sold", COUNTER])
      expect.soft(await edge(path), path).toMatchObject({ status: 200, json: { synced: false } });
    expect((await edge("/api/clusters/far", { method: "DELETE" })).json).toMatchObject({
      code: "records_missing",
      missing_hubs: ["hub-3"],
    });
    expect((await edge("/v1/health/service/near?stale")).headers.get("x-consul-knownleader")).toBe("false");
    expect((await edge(WATCH, { upTo: "complete" })).text).toContain('"synced":false');
    const slice = { protocol_version: NEWEST_VERSION, services: ["far"] };
    expect((await edge("/api/catalog/slice", { body: slice })).status).toBe(503);
    expect((await edge("/api/catalog/slice", { body: { ...slice, protocol_version: 16 } })).json.code).toBe(
      "client_too_old",
    );
    expect((await edge("/api/catalog/slice", { body: { ...slice, accepts_partial: true } })).json.synced).toBe(false);
    expect((await edge("/admin/backup", { body: {} })).json).toMatchObject({ status: 503, region: "south" });
    for (const path of [
      "/v1/kv/other",
      "/api/state/other?consistency=linearizable",
      "/api/state/other?scope=region:west",
    ])
      expect.soft((await edge(path)).status, path).toBe(404);
    expect((await edge("/api/clusters/far/heartbeat", { method: "PUT", body: {} })).json.code).toBe("cluster_unknown");

    if (end === "returns") {
      planet.outages.clear();
      planet.hubs.restart([], ["hub-3"]);
      await planet.pass(20_000);
    } else await decide(planet, "removed");
    await expectAll(edge, ofFar, end === "returns" ? "finds" : "omits", "far");
    const backup = await edge("/admin/backup", { body: {} });
    expect(backup.json.federation_groups, backup.text).toEqual([
      "global",
      "east",
      ...(end === "returns" ? ["south"] : []),
      "west",
    ]);
    const { value, synced } = (await edge(COUNTER)).json;
    expect([value, synced]).toEqual([end === "returns" ? 8 : 1, undefined]);
  },
);

test("ROUTE-95: a watch that resumes gets no deletion of the absent region's clusters", async () => {
  const planet = await start();
  const edge = planet.isolate("west", "DUB", { EDGE_COPY: undefined });
  const position = /"position":"(.*?)"/.exec((await edge(WATCH, { upTo: "complete" })).text)?.[1];
  restartWithoutSouth(planet);
  await planet.pass(40_000);
  await edge("/api/route?service=near");
  const { text } = await edge(`/api/watch?kinds=clusters&since=${position}`, { upTo: "delete" });
  expect(text).toContain("compacted");
});

test("DECIDE-9: the edge of a removed region refuses writes, and routes only with another region's catalog", async () => {
  const planet = await start();
  const edge = planet.isolate("south", "SIN");
  await expectAll(edge, waysTo("near"), "finds", "near");
  await decide(planet, "removed");
  expect(await edge("/health")).toMatchObject({ status: 503, json: { removed: true } });
  for (const [path, asking] of [
    ["/api/clusters", offer("late")],
    ["/api/clusters/far/drain", { method: "POST" }],
    ["/api/clusters/far/heartbeat", { method: "PUT", body: {} }],
    ["/api/clusters/far", { method: "DELETE" }],
    ["/api/services", {}],
    [COUNTER, {}],
    [WATCH, { upTo: "complete" }],
  ] as const)
    expect.soft((await edge(path, asking)).json?.code, path).toBe("region_removed");
  expect((await edge("/api/state/k?scope=region:south", { method: "PUT", body: 1 })).status).toBe(201);
  await planet.isolate("west")("/api/clusters/near", { method: "DELETE" });
  await planet.isolate("west")("/api/state/k", { method: "PUT", body: "new" });
  await planet.pass(10_000);
  expect((await edge("/api/state/k?consistency=stale")).json.value).toBe("new");
  await expectAll(edge, waysTo("near").slice(0, 4), "omits", "near");
  await expectAll(edge, waysTo("far").slice(0, 4), "finds", "far");
  planet.outages.set("east", "fail").set("west", "fail");
  await planet.pass(20_000);
  for (const each of [edge, planet.isolate("south", "SIN")]) await expectAll(each, waysTo("far"), "fails", "far");

  planet.outages.clear();
  await decide(planet, "active");
  await planet.pass(120_000);
  expect((await edge("/health")).status).toBe(200);
  await expectAll(edge, waysTo("far"), "finds", "far");
});

test("ROUTE-95: flags follow changes and deletions, and keep what only the absent region has", async () => {
  const planet = await start();
  const edge = planet.isolate("west");
  const set = { method: "PUT", body: { type: "lww", op: "set", value: "old" } };
  await planet.isolate("south")("/api/state/far?consistency=eventual", set);
  await edge("/api/state/near?consistency=eventual", set);
  for (const key of ["changed", "deleted"]) await edge(`/api/state/${key}`, { method: "PUT", body: "old" });
  const readLater = async (): Promise<unknown[]> => {
    await planet.pass(50_000);
    const values = [];
    for (const key of ["far", "near", "changed", "deleted"]) values.push((await edge(`/api/flags/${key}`)).json.value);
    return values;
  };
  await readLater();
  restartWithoutSouth(planet);
  expect(await readLater()).toEqual(["old", "old", "old", "old"]);
  expect.soft((await edge("/api/flags/far")).json.synced).toBe(false);
  await edge("/api/state/changed", { method: "PUT", body: "new" });
  for (const key of ["deleted", "near?consistency=eventual"]) await edge(`/api/state/${key}`, { method: "DELETE" });
  expect.soft(await readLater()).toEqual(["old", null, "new", null]);
  planet.outages.set("east", "fail").set("west", "fail");
  expect(await readLater()).toEqual(["old", null, "new", null]);
});

test("ROUTE-95: keys, leases and registrations can be created while a region is absent", async () => {
  const planet = await start();
  restartWithoutSouth(planet);
  await planet.pass(60_000);
  const edge = planet.isolate("west");
  const service = { Name: "db", Address: "db.example", Port: 80 };
  for (const [method, path, body] of [
    ["PUT", "/api/state/new", 1],
    ["PUT", "/api/state/count?consistency=eventual", increment(1).body],
    ["POST", "/api/leases", { ttl_ms: 30_000 }],
    ["POST", "/api/clusters", { ...offer("far").body, region: "west" }],
    ["PUT", "/v1/agent/service/register", service],
    ["PUT", "/v1/agent/service/deregister/db", undefined],
  ] as const) {
    const { status, text } = await edge(path, { method, body });
    expect.soft(status, `${path} ${text}`).toBeLessThan(300);
  }
  const session = await edge("/v1/session/create", { method: "PUT", body: { TTL: "30s" } });
  for (const path of ["/v1/kv/first?cas=0", `/v1/kv/lock?acquire=${session.json.ID}`])
    expect.soft((await edge(path, { method: "PUT", body: 1 })).text.trim(), path).toBe("true");
});
