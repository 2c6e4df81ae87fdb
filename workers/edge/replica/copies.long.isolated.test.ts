/** The edges' copies through redeployments, rewinds, growth and made-up names. */
import { afterEach, describe, expect, test, vi } from "vitest";
import { scheduled } from "../serve.ts";
import { MAX_FLAGS } from "./flag-places.ts";
import { named, type Planet, register, setFlag, start, stopAll } from "./planet.test-helper.ts";
import { useVirtualTime } from "./region.test-helper.ts";

useVirtualTime();
afterEach(() => void vi.unstubAllGlobals());
vi.setConfig({ testTimeout: 120_000 });

const PACED = { proxy: { edge_freshness: 5 } };
const ROUTE = "/api/route?service=web";
const FLAG = "/api/flags/closed";

const runSchedule = (planet: Planet) => planet.until(scheduled(planet.envOf("east")));

/** Lets only the stored copy answer. */
async function inOutage<T>(planet: Planet, read: (edge: ReturnType<Planet["isolate"]>) => Promise<T>): Promise<T> {
  stopAll(planet, "fail");
  planet.cache.clear();
  const result = await read(planet.isolate());
  planet.outages.clear();
  planet.cache.clear();
  return result;
}

async function readAll(edge: ReturnType<Planet["isolate"]>, keys: string[]): Promise<unknown[]> {
  const values = [];
  for (const key of keys) values.push((await edge(`/api/flags/${key}`)).json.value);
  return values;
}

async function withClockError(planet: Planet, offMs: number, work: () => Promise<unknown>): Promise<void> {
  planet.hubs.clockErrorMs = offMs;
  vi.setSystemTime(Date.now() + offMs);
  await work();
  vi.setSystemTime(Date.now() - offMs);
  planet.hubs.clockErrorMs = 0;
}

describe.each([
  ["with", PACED],
  ["without", {}],
])("%s edge_freshness", (_, settings) => {
  test("ROUTE-99: after a redeployment, old isolates and both copies follow the new hubs", async () => {
    const planet = await start(settings);
    // The destroyed federation has the higher revision, and as many changes of its catalog.
    for (let i = 0; i < 20; i++) await setFlag(planet, "no");
    const old = planet.isolate();
    await old(FLAG).then(() => old(ROUTE));
    await runSchedule(planet);
    planet.hubs.redeploy();
    await planet.pass(10_000);
    planet.hubs.register("first");
    await register(planet, "later");
    await planet.pass(31_000);
    const seen = async (edge: typeof old) => [named(await edge(ROUTE)), (await edge(FLAG)).json.exists];
    for (const edge of [planet.isolate(), old, planet.isolate()]) expect(await seen(edge)).toEqual([["later"], false]);
    await runSchedule(planet);
    expect(await inOutage(planet, seen)).toEqual([["later"], false]);
  });

  test("ROUTE-99: flags follow rewound hubs within five minutes, and a revocation lasts that long", async () => {
    const planet = await start(settings);
    const rewind = planet.hubs.checkpoint();
    const edge = planet.isolate();
    await edge("/admin/revocations", { body: { token_id: "bob" } });
    for (let i = 0; i < 5; i++) await setFlag(planet, "yes");
    await planet.pass(16_000);
    const seen = async (at = edge) => [(await at(FLAG)).json.value, (await at(ROUTE, { as: "bob" })).status];
    expect(await seen()).toEqual(["yes", 401]);
    const quiet = planet.isolate();
    expect(await seen(quiet)).toEqual(["yes", 401]);
    const lateCache = new Map(planet.cache);
    rewind();
    const rewoundAt = Date.now();
    const visitUntil = async (seconds: number) => {
      while (Date.now() - rewoundAt < seconds * 1_000 - 10_000) await planet.pass(10_000).then(() => seen());
      return seen();
    };
    expect(await visitUntil(240)).toEqual(["yes", 401]);
    expect(await visitUntil(290)).toEqual(["no", 401]);
    expect(await visitUntil(330)).toEqual(["no", 200]);
    expect(await seen(quiet)).toEqual(["no", 200]);
    await runSchedule(planet);
    // A data centre without visitors still has the higher revision.
    stopAll(planet, "fail");
    for (const [url, bytes] of lateCache) planet.cache.set(url, bytes);
    expect((await planet.isolate()(FLAG)).json.value).toBe("no");
  });

  test("ROUTE-101: ten flags of a folder cost one call, and a later change still arrives", async () => {
    const planet = await start(settings);
    const keys = Array.from({ length: 10 }, (_, i) => `shop/flags/f${i}`);
    for (const key of keys.slice(0, 8)) await setFlag(planet, key, key);
    await planet.pass(2_000);
    planet.roundTripMs.east = 200;
    const edge = planet.isolate();
    const answers = [];
    for (const key of keys) answers.push(await edge(`/api/flags/${key}`));
    expect(answers.map(({ json }) => json.value)).toEqual([...keys.slice(0, 8), null, null]);
    expect(answers.map(({ waitedMs }) => waitedMs > 0)).toEqual(keys.map((_, at) => at === 0));
    await setFlag(planet, "new", keys[9]);
    await planet.pass(46_000);
    expect((await edge(`/api/flags/${keys[9]}`)).json.value).toBe("new");
  });

  test("ROUTE-101: the stored copy takes in all flags of an isolate's only visit", async () => {
    const planet = await start(settings);
    const keys = ["a/x", "b/x", "c/x"];
    for (const key of keys) await setFlag(planet, "on", key);
    await planet.pass(2_000);
    const edge = planet.isolate();
    for (const key of keys) await edge(`/api/flags/${key}`).then(() => planet.pass(100));
    await planet.pass(3_000);
    expect(await inOutage(planet, (at) => readAll(at, keys))).toEqual(["on", "on", "on"]);
  });

  test("ROUTE-99: an isolate that has asked a lagging hub stores no older flag", async () => {
    const planet = await start(settings);
    planet.hubs.world.isCut = (a, b) => a === "hub-2" || b === "hub-2";
    await setFlag(planet, "yes");
    await planet.pass(100).then(() => planet.isolate()(FLAG));
    await planet.pass(100);
    planet.cache.clear();
    planet.outages.set("east", "fail");
    const lagging = planet.isolate();
    expect((await lagging(FLAG)).json.value).toBe("no");
    await planet.pass(200);
    expect((await lagging(FLAG)).json.value).toBe("yes");
    expect(await inOutage(planet, (at) => readAll(at, ["closed"]))).toEqual(["yes"]);
  });

  test.each([
    ["absent", null],
    ["existing", "on"],
  ])("ROUTE-101: hundreds of %s flags, named once each, displace none that is in use", async (_, value) => {
    const planet = await start(settings);
    const used = Array.from({ length: 5 }, (_, i) => `shop/tenants/real-${i}/closed`);
    const typed = Array.from({ length: 2 * MAX_FLAGS + 50 }, (_, i) => `shop/tenants/typed-${i}/closed`);
    for (const key of value ? [...used, ...typed] : used) await setFlag(planet, "on", key);
    await planet.pass(2_000);
    const edge = planet.isolate();
    await readAll(edge, [...used, ...used]);
    const calls = planet.calls.length;
    const startedAt = Date.now();
    expect(await readAll(edge, typed)).toEqual(typed.map(() => value));
    // Four syncs a second for flags with a burst of 20, beside the four that any busy isolate may make.
    expect(planet.calls.length - calls).toBeLessThanOrEqual(25 + (8 * (Date.now() - startedAt)) / 1_000);
    await planet.pass(31_000).then(() => edge(ROUTE));
    await runSchedule(planet);
    expect(await inOutage(planet, (at) => readAll(at, used))).toEqual(used.map(() => "on"));
  });
});

test.each([-3_600_000, 3_600_000])("ROUTE-99: a copy whose clock was off by %i ms undoes no flag", async (offMs) => {
  const planet = await start(PACED);
  await withClockError(planet, offMs, () =>
    planet
      .isolate()(FLAG)
      .then(() => planet.pass(1_000)),
  );
  const stored = new Map(planet.stored);
  const cached = new Map(planet.cache);
  expect([stored.size, cached.size]).toEqual([1, 1]);
  await setFlag(planet, "yes");
  await planet.pass(20_000);
  const edge = planet.isolate();
  expect((await edge(FLAG)).json.value).toBe("yes");
  await planet.pass(1_000);
  stopAll(planet, "fail");
  for (const [region, bytes] of stored) planet.stored.set(region, bytes);
  for (const [url, bytes] of cached) planet.cache.set(url, bytes);
  for (let i = 0; i < 4; i++) expect((await planet.pass(20_000).then(() => edge(FLAG))).json.value).toBe("yes");
});

test("ROUTE-99: in an outage, a data centre whose clock is behind prefers a stored flag with a higher revision", async () => {
  const planet = await start(PACED);
  const anHourBehind = (work: () => Promise<unknown>) => withClockError(planet, -3_600_000, work);
  await anHourBehind(() =>
    planet
      .isolate()(FLAG)
      .then(() => planet.pass(1_000)),
  );
  await setFlag(planet, "yes");
  await planet.pass(20_000).then(() => runSchedule(planet));
  stopAll(planet, "fail");
  await anHourBehind(async () => expect((await planet.isolate()(FLAG)).json.value).toBe("yes"));
});

test.each([
  ["eager", {}],
  ["paced", PACED],
])(
  "ROUTE-99: with %s syncs, a flag that a later copy has only inherited does not undo a newer value",
  async (_, settings) => {
    const planet = await start(settings);
    vi.spyOn(Math, "random").mockReturnValue(0.9);
    const busy = planet.isolate();
    expect((await busy(FLAG)).json.value).toBe("no");
    await planet.pass(10_000);
    await setFlag(planet, "yes");
    await planet.pass(16_000);
    expect((await busy(FLAG)).json.value).toBe("yes");
    await planet.pass(3_000);
    // A new isolate in another data centre stores the old value under a higher revision.
    await setFlag(planet, "on", "other");
    await planet.pass(200);
    planet.cache.clear();
    await planet.isolate()("/api/flags/other");
    await planet.pass(100);
    stopAll(planet, "fail");
    planet.cache.clear();
    const seen: unknown[] = [];
    for (let i = 0; i < 4; i++) await planet.pass(20_000).then(async () => seen.push((await busy(FLAG)).json.value));
    expect(seen).toEqual(["yes", "yes", "yes", "yes"]);
  },
);

test("ROUTE-99: a copy from before a rewind undoes no revocation from after it", async () => {
  const planet = await start(PACED);
  const rewind = planet.hubs.checkpoint();
  for (let i = 0; i < 10; i++) await setFlag(planet, "yes");
  await planet
    .isolate()(ROUTE)
    .then(() => planet.pass(1_000));
  const cached = new Map(planet.cache);
  rewind();
  await planet.pass(20_000);
  const withoutKv = () => planet.isolate("east", "IAD", { EDGE_COPY: undefined });
  await withoutKv()("/admin/revocations", { body: { token_id: "bob" } });
  planet.cache.clear();
  const edge = withoutKv();
  expect((await edge(ROUTE, { as: "bob" })).status).toBe(401);
  await planet.pass(1_000);
  stopAll(planet, "fail");
  for (const [url, bytes] of cached) planet.cache.set(url, bytes);
  await planet.pass(20_000);
  expect((await edge(ROUTE, { as: "bob" })).status).toBe(401);
});

test("ROUTE-99: the stored copy drops the rules that rewound hubs have lost", async () => {
  const planet = await start(PACED);
  const apply = (key: string) => {
    const clusters = [{ id: "a", endpoints: [{ url: "https://a.example" }] }];
    const services = [{ name: "app", clusters, public: true, request_headers: { "x-key": key } }];
    return planet.isolate()("/api/sites/apply", { body: { declaration: { sites: [], services } } });
  };
  await setFlag(planet, "on", "other");
  await apply("kept").then(() => planet.pass(2_000));
  const rewind = planet.hubs.checkpoint();
  for (let i = 0; i < 30; i++) await setFlag(planet, "yes");
  await apply("lost").then(() => planet.pass(2_000));
  await runSchedule(planet);
  rewind();
  const storedAfter = async (seconds: number) => {
    await planet.pass(seconds * 1_000);
    // A new isolate writes the copy for a new flag, and so does the scheduled run.
    await planet.isolate()("/api/flags/other");
    await planet.pass(2_000).then(() => runSchedule(planet));
    expect(await inOutage(planet, async (edge) => (await edge("/proxy/app/")).status)).toBe(200);
    const [, sent] =
      vi.mocked(fetch).mock.calls.findLast(([url]) => String(url).startsWith("https://a.example/")) ?? [];
    return new Headers(sent?.headers).get("x-key");
  };
  // At first, the hubs may only lag.
  expect([await storedAfter(60), await storedAfter(210)]).toEqual(["lost", "kept"]);
});

test("ROUTE-101: the stored copy knows that a flag is still in use after hours, when a crawler comes", async () => {
  const planet = await start(PACED);
  const typed = Array.from({ length: MAX_FLAGS + 10 }, (_, i) => `tenant-${i}/closed`);
  for (const key of typed) await setFlag(planet, "on", key);
  const busy = planet.isolate();
  for (let visit = 0; visit < 40; visit++) {
    await readAll(busy, ["closed", "closed", "closed"]);
    await planet.pass(120_000);
  }
  planet.cache.clear();
  await readAll(planet.isolate(), typed).then(() => planet.pass(20_000));
  expect(await inOutage(planet, (at) => readAll(at, ["closed"]))).toEqual(["no"]);
});

test("ROUTE-101: a folder's answer has its eventual keys, and says nothing about subfolders or long values", async () => {
  const planet = await start(PACED);
  const values = { "a/first": "1", "a/sub/inner": "2", "a/sub0": "3", "a/long": "x".repeat(5_000), a: "4", "b/x": "5" };
  for (const [key, value] of Object.entries(values)) await setFlag(planet, value, key);
  await planet.tell({ kind: "state-eventual-put", key: "a/soft", op: { type: "lww", op: "set", value: 7 } });
  await planet.pass(2_000);
  const edge = planet.isolate();
  for (const [key, value] of Object.entries({ "a/absent": null, ...values, "a/soft": 7, "a/sub/absent": null }))
    expect((await edge(`/api/flags/${key}`)).json.value, key).toBe(value);
});

test("ROUTE-100: beyond 4,096 clusters, the stored copy follows changes and new uses, and names what it leaves out", async () => {
  const planet = await start(PACED);
  for (const { config } of planet.hubs.world.hubs.values()) Object.assign(config.limits, { maxClusters: 5_000 });
  const grow = async (from: number, to: number) => {
    const added = Array.from({ length: to - from }, (_, i) => ({
      clusterId: `c${from + i}`,
      endpoints: [{ url: "https://fleet.example" }],
      services: [{ name: "fleet" }],
    }));
    await planet.until(
      Promise.all(
        added.map((cluster) => planet.hubs.ask("hub-3", { kind: "cluster-register", cluster, assigned: true })),
      ),
    );
    await planet.pass(10_000);
  };
  const visit = async (...paths: string[]) => {
    const edge = planet.isolate();
    for (const path of paths) expect((await edge(path)).status, path).toBe(200);
    await planet.pass(31_000);
    for (const path of paths) await edge(path).then(() => planet.pass(2_500));
  };
  const FLEET = "/api/route?service=fleet";
  await grow(0, 1_100);
  await visit(ROUTE, FLEET);
  expect(await inOutage(planet, async (edge) => (await edge(FLEET)).status)).toBe(200);

  await grow(1_100, 4_200);
  await register(planet, "later");
  await register(planet, "late-use", "blog");
  await planet.tell({ kind: "cluster-remove", clusterId: "early" } as never);
  await setFlag(planet, "x".repeat(5_000), "long");
  await planet.pass(2_000);
  await visit(ROUTE, "/api/route?service=blog", FLAG, "/api/flags/long");
  const seen = await inOutage(planet, async (edge) => [
    named(await edge(ROUTE)),
    (await edge("/api/route?service=blog")).status,
    (await edge(FLAG)).json.value,
    (await edge(FLEET)).status,
  ]);
  expect(seen).toEqual([["later"], 200, "no", 503]);
  expect((await planet.isolate()("/api/status")).json.stored_copy).toMatchObject({
    services: { used: 2 },
    flags: { used: 1, max: MAX_FLAGS },
    left_out_services: ["fleet"],
    left_out_flags: ["long"],
  });
});
