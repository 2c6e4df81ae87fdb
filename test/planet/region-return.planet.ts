/** Clusters in Frankfurt that register without a region while Frankfurt's region is down. */
import { afterAll, beforeAll, expect, test } from "vitest";
import { everyoneAlive, hubsSeenFrom } from "../hubs/answers.ts";
import { call, type Planet, type Region, SOON } from "../hubs/region.ts";
import { ALL_HUBS, startTwoRegions } from "../hubs/two-regions.ts";
import { until } from "./local-planet.ts";

let planet: Planet;
let us: Region;
let eu: Region;

beforeAll(async () => {
  ({ planet, us, eu } = await startTwoRegions());
  for (const region of planet.regions) await everyoneAlive(region, ALL_HUBS.length);
}, 60_000);

afterAll(() => planet?.stop());

async function register(id: string): Promise<void> {
  const body = {
    cluster_id: id,
    coordinates: { latitude: 50.11, longitude: 8.68 },
    endpoints: [{ url: `https://${id}.example` }],
    services: [{ name: "checkout" }],
  };
  const { status } = await call(us, "/api/clusters", { method: "POST", role: "operator", body });
  expect([200, 201]).toContain(status);
}

interface Seen {
  readonly region: string;
  readonly hub_id: string;
}

const seen = async (id: string): Promise<Seen> =>
  (await call(us, `/api/clusters/${id}`, { role: "viewer" })).body as unknown as Seen;

const ownedIn = (id: string, hubs: readonly string[]): Promise<Seen> =>
  until(`${id} at one of ${hubs.join(", ")}`, { ...SOON, withinMs: 60_000 }, async () => {
    const cluster = await seen(id);
    return hubs.includes(cluster.hub_id) ? cluster : undefined;
  });

test("clusters are assigned to their region while it is down, and return to it", async () => {
  const american = ["global-hub", "regional-us", "local-nyc"];
  const european = ["regional-eu", "local-lon"];
  await register("before");
  expect((await ownedIn("before", european)).region).toBe("eu-west");
  await eu.stop();
  await until("the region failed", { ...SOON, withinMs: 60_000 }, async () => {
    const hubs = await hubsSeenFrom(us);
    return european.every((hub) => hubs.get(hub)?.state === "failed");
  });
  await register("meanwhile");
  await ownedIn("before", american);
  // An agent also registers again after its connection breaks.
  await register("before");
  for (const id of ["before", "meanwhile"]) expect((await ownedIn(id, american)).region).toBe("eu-west");
  await eu.start();
  await call(eu, "/health");
  for (const id of ["before", "meanwhile"]) expect((await ownedIn(id, european)).region).toBe("eu-west");
}, 240_000);
