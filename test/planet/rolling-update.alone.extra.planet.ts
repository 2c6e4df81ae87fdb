/** Updates every region of a planet under load. No request may fail. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import pLimit from "p-limit";
import { afterAll, beforeAll, expect, test } from "vitest";
import { awaitRegion } from "../../infra/base/rollout/region-health.ts";
import { LocalPlanet, type RegistryStatus, until } from "./local-planet.ts";
import { clusterOfOurOwn, PATIENCE_MS, served } from "./questions.ts";
import { registerBeating, steadyLoad } from "./steady-load.ts";

interface Result {
  readonly build: string;
  readonly regions: readonly { readonly region: string; readonly result: string; readonly reason: string | null }[];
}

const REGIONS = ["us-east", "eu-west", "ap-southeast"];
const ANOTHER_BUILD = join(import.meta.dirname, "builds/another.ts");
const BROKEN_BUILD = join(import.meta.dirname, "builds/broken.ts");

let planet: LocalPlanet;
let own: Awaited<ReturnType<typeof clusterOfOurOwn>>;

beforeAll(async () => {
  planet = await LocalPlanet.at(join(import.meta.dirname, "three-regions.yaml"));
  own = await clusterOfOurOwn();
  await planet.start();
});

afterAll(async () => {
  own.close();
  await planet.remove();
});

/** Records every hub that is declared failed. Its own requests must not fail either, and have the time of the load's. */
function watchFailures(): { readonly seen: Set<string>; stop(): Promise<void> } {
  const seen = new Set<string>();
  let isOver = false;
  const ask = async (): Promise<void> => {
    const { status, body } = await planet.call(null, "/api/registry/status", { timeoutMs: 30_000 });
    if (status !== 200) throw new Error(`${status} ${JSON.stringify(body)}`);
    for (const { hub_id, state } of (body as RegistryStatus).hubs) if (state === "failed") seen.add(hub_id);
  };
  const watching = (async () => {
    while (!isOver) {
      await ask().catch((error: unknown) => seen.add(`the request for the status failed: ${String(error)}`));
      await sleep(250);
    }
  })();
  return {
    seen,
    async stop() {
      isOver = true;
      await watching;
    },
  };
}

const builds = async (): Promise<Set<unknown>> => {
  const hubs = planet.state.regions.flatMap(({ region, hubs: ids }) => ids.map((id) => [region, id] as const));
  const buildOf = ([region, id]: (typeof hubs)[number]): Promise<unknown> =>
    until(`${id} names its build`, PATIENCE_MS, async () => {
      return ((await planet.call(region, `/hubs/${id}/health`)).body as { build?: unknown }).build;
    });
  return new Set(await Promise.all(hubs.map(buildOf)));
};

test("under constant load every region gets another build, and not one request fails", {
  timeout: 600_000,
}, async () => {
  await registerBeating(planet, own.url);
  const failed = watchFailures();
  const load = steadyLoad(planet, own.url);
  await sleep(2_000);
  const update = planet.mpregJson<Result>("rolling-update", "--from", ANOTHER_BUILD, "--timeout", "120s");
  const result = await update.finally(async () => {
    await sleep(2_000);
    await load.stop();
    await failed.stop();
  });
  expect(load.failures.slice(0, 5), `${load.failures.length} of ${JSON.stringify([...load.asked])}`).toEqual([]);
  for (const kind of ["route", "write", "read", "registration", "heartbeat", "proxied"])
    expect(load.asked.get(kind)).toBeGreaterThan(20);
  expect(load.asked.get("slow")).toBeGreaterThan(REGIONS.length);
  expect(new Set(result.regions.map(({ region }) => region))).toEqual(new Set(REGIONS));
  expect(result.regions.map(({ result: each }) => each)).toEqual(REGIONS.map(() => "updated"));
  expect(await builds()).toEqual(new Set([result.build]));
  expect([...failed.seen]).toEqual([]);
  // A missing key gets 404, which is not repeated.
  await pLimit(16).map(load.acknowledged, async ([key, value]) => {
    expect(await served(planet, null, `/api/state/${key}`), key).toMatchObject({ status: 200, body: { value } });
  });
});

test("an unhealthy build is rolled back, and the update stops", async () => {
  // An update is refused while the global group has not recovered from the last one.
  for (const { region: id, url, hubs } of planet.state.regions)
    await awaitRegion({ id, url, hubs }, { build: null, least: "healthy" }, { withinMs: PATIENCE_MS });
  const [before] = await builds();
  // The broken build takes the whole timeout. It cannot be short, because it also limits the drain and the rollback.
  const { code, stdout } = await planet.mpreg("rolling-update", "--from", BROKEN_BUILD, "--timeout", "75s", "--json");
  expect(code).toBe(1);
  const { regions } = JSON.parse(stdout) as Result;
  expect(
    regions.map(({ result }) => result),
    stdout,
  ).toEqual(["restored", "untouched", "untouched"]);
  expect(await builds()).toEqual(new Set([before]));
});
