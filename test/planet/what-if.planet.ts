/** Compares the prediction of `POST /api/simulate` with the routes after a real region failure. */
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { LocalPlanet, until } from "./local-planet.ts";
import { PATIENCE_MS, route, served } from "./questions.ts";

const CLUSTERS = ["ashburn-1", "newark-1", "london-1", "frankfurt-1", "stockholm-1", "singapore-1", "jakarta-1"];
const SERVICE = "checkout";
const LOST = "eu-west";
const LOAD = 0.5;
const CLIENTS = 400;
/** Reported for London's clients. What a busy machine measures changes within seconds, and with it which cluster is nearest. */
const ROUND_TRIPS_MS: Readonly<Record<string, number>> = {
  "newark-1": 76,
  "ashburn-1": 80,
  "singapore-1": 168,
  "jakarta-1": 180,
};

interface Consequences {
  readonly moves: readonly {
    readonly from: string;
    readonly service: string;
    readonly after: Readonly<Record<string, number>>;
  }[];
}

let planet: LocalPlanet;

beforeAll(async () => {
  planet = await LocalPlanet.at(join(import.meta.dirname, "three-regions.yaml"));
  await planet.start();
});

afterAll(() => planet.remove());

test("ROUTE-53: the clients of a failed region move as predicted, within 10 percentage points", async () => {
  for (const id of CLUSTERS) {
    const beat = { method: "PUT", role: "operator", body: { load: LOAD } } as const;
    expect((await served(planet, null, `/api/clusters/${id}/heartbeat`, beat)).status).toBe(200);
  }
  const london = { latitude: 51.51, longitude: -0.13 };
  const observations = Object.entries(ROUND_TRIPS_MS).map(([to, rtt_ms]) => ({ from: london, to, rtt_ms }));
  const report = { method: "POST", role: "operator", body: observations } as const;
  expect((await served(planet, null, "/api/latency", report)).body).toMatchObject({ accepted: observations.length });
  await until("us-east knows every load and round trip", PATIENCE_MS, async () => {
    const { explain } = await route(planet, "us-east", SERVICE, "London");
    return (explain?.candidates ?? []).every(({ cluster_id, load, terms }) => {
      const expected = ROUND_TRIPS_MS[cluster_id];
      return load === LOAD && (expected === undefined || Math.abs((terms?.latency ?? 0) - expected) < 1);
    });
  });
  const asked = await served(planet, "us-east", "/api/simulate", { method: "POST", body: { fail: [LOST] } });
  const { moves } = asked.body as Consequences;

  await planet.kill(LOST);
  await until(`nobody is sent to ${LOST}`, PATIENCE_MS, async () => {
    // One choice would prove little, because the hubs of a region are not all declared failed at the same moment.
    const { chosen, explain } = await route(planet, "us-east", SERVICE, "London");
    const eligible = explain?.candidates.filter((each) => each.eligible).map(({ cluster_id }) => cluster_id);
    return chosen.region !== LOST && eligible?.sort().join() === Object.keys(ROUND_TRIPS_MS).sort().join();
  });

  const happened: Record<string, number> = {};
  for (let i = 0; i < CLIENTS; i++) {
    // A busy hub may refuse a request.
    const { chosen } = await until("a route", PATIENCE_MS, () => route(planet, "us-east", SERVICE, "London"));
    const { cluster_id } = chosen;
    happened[cluster_id] = (happened[cluster_id] ?? 0) + 1 / CLIENTS;
  }
  const foretold = moves.find(({ from, service }) => from === "london-1" && service === SERVICE)?.after ?? {};
  const ids = [...new Set([...Object.keys(foretold), ...Object.keys(happened)])].sort();
  const beside = ids.map((id) => ({ id, foretold: foretold[id] ?? 0, happened: happened[id] ?? 0 }));
  console.table(beside);
  expect(ids.length).toBeGreaterThan(1);
  for (const each of beside) expect(Math.abs(each.foretold - each.happened), each.id).toBeLessThan(0.1);
});
