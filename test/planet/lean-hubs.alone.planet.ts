/** A region with lean hubs on workerd. The tests continue each other. */
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { LocalPlanet, until } from "./local-planet.ts";
import { named, PATIENCE_MS, type Route, served } from "./questions.ts";

const LEAN = "us-9";
const FULL = "us-1";
const PLACES = { dublin: { latitude: 53.35, longitude: -6.26 }, ashburn: { latitude: 39.04, longitude: -77.49 } };
const PATIENTLY = { timeout: PATIENCE_MS, interval: 200 };

let planet: LocalPlanet;

const at = async <T>(hub: string, path: string) => (await served(planet, "us-east", `/hubs/${hub}${path}`)).body as T;
const isLean = async (hub: string) => (await at<{ catalog: { lean?: boolean } }>(hub, "/api/status")).catalog.lean;

async function expectWholeFederation(): Promise<void> {
  await until(`${LEAN} is lean`, PATIENCE_MS, () => isLean(LEAN));
  for (const hub of [LEAN, FULL]) {
    // While eu-west stands still, its hubs seem slow or failed.
    await expect
      .poll(() => at<Route>(hub, "/api/route?service=orders&from=London"), PATIENTLY)
      .toMatchObject({ chosen: { cluster_id: "dublin" }, alternatives: [{ cluster_id: "ashburn" }] });
    await expect
      .poll(() => at(hub, "/api/clusters/dublin"), PATIENTLY)
      .toMatchObject({ region: "eu-west", state: "passing" });
  }
}

beforeAll(async () => {
  planet = await LocalPlanet.at(join(import.meta.dirname, "lean-hubs.yaml"));
  await planet.start();
  for (const [cluster_id, coordinates] of Object.entries(PLACES)) {
    const body = { cluster_id, coordinates, endpoints: [{ url: "tcp://127.0.0.1:9" }], services: [{ name: "orders" }] };
    const region = cluster_id === "dublin" ? "eu-west" : "us-east";
    const { status } = await served(planet, region, "/api/clusters", { method: "POST", role: "operator", body });
    expect(status).toBeLessThan(300);
  }
});

afterAll(() => planet.remove());

test("LEAN-4, LEAN-5: a lean hub answers for the whole federation, as a full one does", async () => {
  await expectWholeFederation();
  expect(await isLean(FULL)).toBeFalsy();
});

test("LEAN-4, GOSSIP-38: it does so again after its region was killed", async () => {
  await planet.kill("us-east");
  await planet.revive("us-east");
  await expectWholeFederation();
});

test("LEAN-5: a lean hub drains a cluster of another region", async () => {
  const drain = { method: "POST", role: "operator", body: {} } as const;
  expect((await served(planet, "us-east", `/hubs/${LEAN}/api/clusters/dublin/drain`, drain)).status).toBe(200);
  const chosen = async () => named(await at<Route>(LEAN, "/api/route?service=orders&from=London"));
  await expect.poll(chosen, PATIENTLY).toEqual(["ashburn"]);
});
