/** Updates every region of a planet under load. No request may fail. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { LocalPlanet } from "./local-planet.ts";
import { clusterOfOurOwn } from "./questions.ts";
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

/** Records every hub that is declared failed. */
function watchFailures(): { readonly seen: Set<string>; stop(): Promise<void> } {
  const seen = new Set<string>();
  let isOver = false;
  const watching = (async () => {
    while (!isOver) {
      const { hubs } = await planet.registry(null);
      for (const { hub_id, state } of hubs) if (state === "failed") seen.add(hub_id);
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
  const answers = await Promise.all(hubs.map(([region, id]) => planet.call(region, `/hubs/${id}/health`)));
  return new Set(answers.map(({ body }) => (body as { build?: unknown }).build));
};

test("under constant load every region gets another build, and not one request fails", {
  timeout: 400_000,
}, async () => {
  await registerBeating(planet, own.url);
  const failed = watchFailures();
  const load = steadyLoad(planet, own.url);
  await sleep(2_000);
  const update = planet.mpregJson<Result>("rolling-update", "--from", ANOTHER_BUILD);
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
  for (const [key, value] of load.acknowledged) {
    expect(await planet.call(null, `/api/state/${key}`), key).toMatchObject({ status: 200, body: { value } });
  }
});

test("an unhealthy build is rolled back, and the update stops", async () => {
  const [before] = await builds();
  // The restored build must become healthy within the same timeout, also on a busy machine.
  const { code, stdout } = await planet.mpreg("rolling-update", "--from", BROKEN_BUILD, "--timeout", "30", "--json");
  expect(code).toBe(1);
  const { regions } = JSON.parse(stdout) as Result;
  expect(
    regions.map(({ result }) => result),
    stdout,
  ).toEqual(["restored", "untouched", "untouched"]);
  expect(await builds()).toEqual(new Set([before]));
});
