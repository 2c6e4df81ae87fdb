import { describe, expect, test, vi } from "vitest";
import { PASSES_IN_WINDOW } from "../../hub-core/base/checks/window.ts";
import { REQUESTS_PER_REPORT } from "../../hub-core/base/time/freshness.ts";
import { CLUSTER_DEFAULTS } from "../../hub-core/base/wire/catalog.ts";
import { errorsOf, requestsOf, sumOf } from "../../hub-core/services/traffic/figures.ts";
import { Follower } from "./follower.ts";
import { TestRegion } from "./region.test-helper.ts";
import { type SiteWorker, siteWorker } from "./worker.ts";
import { FAR, hangs, refuses, World } from "./world.test-helper.ts";

const MONTH_MS = 30 * 86_400_000;
const NEW_SITE = [{ hosts: ["www.shop.example", "new.example"], service: "web" }];
const feedCalls = ({ calls }: World): string[] => calls.filter((name) => name === "near" || name === "far");
const counted = ({ region }: World): number => requestsOf(sumOf(region.traffic.all()));

test("the Worker follows the nearest region that answers, and returns to a nearer one", async () => {
  const world = new World();
  await world.visit();
  world.does.near = refuses;
  await world.pass(500);
  await world.update();
  world.does.near = undefined;
  await world.pass(30_000);
  await world.update();
  expect(feedCalls(world)).toEqual(["near", "near", "far", "far", "near", "near"]);
});

test("with a recent catalog, a visitor does not wait for a region that hangs", async () => {
  const world = new World();
  await world.visit();
  world.hubsDo(hangs);
  await world.pass(1_000);
  for (const _ of ["running", "restarted"]) {
    const before = Date.now();
    expect((await world.visit()).status).toBe(200);
    expect(Date.now() - before).toBeLessThan(100);
    world.restart();
  }
});

test("the first request for a host that was just applied succeeds", async () => {
  const world = new World();
  expect((await world.visit("https://new.example/")).status).toBe(404);
  world.region.apply(NEW_SITE, [{ name: "web" }]);
  expect((await world.visit("https://new.example/")).status).toBe(200);
});

test("unknown hosts cause two calls a second at most", async () => {
  const world = new World();
  await world.visit();
  const answers: Promise<Response>[] = [];
  for (let i = 0; i < 100; i++) {
    answers.push(world.start(`https://host-${i}.example/`));
    await world.pass(20);
  }
  await world.pass(2_000);
  expect(new Set((await Promise.all(answers)).map(({ status }) => status))).toEqual(new Set([404]));
  expect(feedCalls(world).length).toBeLessThanOrEqual(1 + 2 * 3);
});

test("a region with older rules or without the namespace is passed over, also after a restart", async () => {
  const world = new World();
  const lagging = new TestRegion();
  world.region.apply(NEW_SITE, [{ name: "web" }]);
  await world.visit();
  world.hubsDo(async (request) => Response.json(lagging.answer(await request.json())));
  for (const _ of ["without the namespace", "with its first version"]) {
    await world.update();
    world.restart();
    await world.update();
    expect((await world.visit("https://new.example/")).status).toBe(200);
    lagging.apply([], []);
    lagging.rules = lagging.rules.map((rules) => ({ ...rules, version: 1 }));
  }
});

test("a federation that was set up again is followed, although its versions are lower", async () => {
  const world = new World();
  world.region.apply(NEW_SITE, [{ name: "web" }]);
  await world.visit();
  world.region.apply([{ hosts: ["other.example"], service: "web" }], [{ name: "web" }]);
  world.region.rules = world.region.rules.map((rules) => ({ ...rules, version: 1, cookie_key: "another key" }));
  expect((await world.visit("https://other.example/")).status).toBe(200);
  expect((await world.visit("https://new.example/")).status).toBe(404);
});

test.each(["<html>", "{}", '{"rules":[],"sections":[{"digest":"x","items":"AAAA"}]}'])(
  "the catalog survives the answer %s",
  async (body) => {
    const world = new World();
    await world.visit();
    world.hubsDo(() => new Response(body));
    await world.update();
    expect(await world.read()).toMatch(/^[ab]$/);
  },
);

test.each([
  ["a month later", MONTH_MS],
  ["after the clock was set back by a month", -MONTH_MS],
])("without hubs, %s, the Worker fails over, fails back and follows a hub that returns", async (_, stepMs) => {
  const world = new World();
  world.put("b", { at: FAR });
  expect(await world.read()).toBe("a");
  world.hubsDo(refuses);
  world.does.a = refuses;
  await world.update();
  vi.setSystemTime(Date.now() + stepMs);
  expect(await world.read()).toBe("b");
  world.does.a = undefined;
  await world.pass(10_000);
  expect(await world.read()).toBe("a");
  world.put("a", { record: { state: "draining" } });
  world.hubsDo(undefined);
  await world.update();
  expect(await world.read()).toBe("b");
});

test.each([
  { state: "critical" },
  { state: "maintenance", maintenance: { startsAt: 0, endsAt: Date.now() + MONTH_MS } },
] as const)("without hubs, a cluster whose last state was $state is used when the other dies", async (record) => {
  const world = new World();
  world.put("b", { record });
  await world.visit();
  world.hubsDo(refuses);
  await world.pass(2 * MONTH_MS);
  world.does.a = refuses;
  expect(await world.read()).toBe("b");
});

test("a cluster that fails a request is reported to its hub", async () => {
  const world = new World();
  world.put("b", { at: FAR });
  world.does.a = refuses;
  await world.visit();
  await world.pass(1_000);
  expect(world.region.reported).toEqual(["a"]);
});

test.each([
  ["single visits", 1, 9_000, 1],
  ["single visits to an idle isolate", 1, 120_000, 2],
  ["bursts", 8, 9_000, 1],
])(
  "TRAFFIC-2: %s are all delivered, with one call, and another if the catalog has expired",
  async (_, size, pauseMs, calls) => {
    const world = new World();
    await world.visit();
    await world.pass(pauseMs);
    const before = feedCalls(world).length;
    for (let round = 0; round < 3; round++) {
      for (let i = 0; i < size; i++) await world.visit().then(() => world.pass(30));
      await world.pass(pauseMs);
    }
    expect(counted(world)).toBe(1 + 3 * size);
    expect(feedCalls(world).length - before).toBe(3 * calls);
  },
);

test("TRAFFIC-2: what was counted without hubs arrives when they return", async () => {
  const world = new World();
  await world.update();
  world.hubsDo(refuses);
  for (let i = 0; i < 3; i++) await world.update();
  world.hubsDo(undefined);
  await world.update();
  await world.pass(1_000);
  expect(counted(world)).toBe(5);
});

test("TRAFFIC-3: a request counts for its declared site and for the clusters that it tried", async () => {
  const world = new World();
  world.region.apply([{ hosts: ["*.shop.example"], service: "web" }], [{ name: "web" }]);
  world.put("b", { at: FAR });
  world.does.a = refuses;
  await world.visit("https://one.shop.example/");
  world.does.b = () => new Response(null, { status: 500 });
  await world.visit("https://two.shop.example/");
  await world.visit("https://unknown.example/");
  await world.pass(2_000);
  expect(world.region.traffic.all()).toMatchObject([
    { site: "*.shop.example", cluster: "a", statuses: [0, 0, 0, 0, 0], failovers: expect.toSatisfy((n) => n > 0) },
    { site: "*.shop.example", cluster: "b", statuses: [0, 1, 0, 0, 1], failovers: 0, origins: { near: 2 } },
  ]);
});

test("the stored copy hides secrets, and opens with the previous key during a rotation", async () => {
  const world = new World({ request_headers: { "x-secret": "open sesame" } });
  await world.update();
  expect(new TextDecoder().decode(world.copy.value as ArrayBuffer)).not.toMatch(/sesame|shop/);
  world.hubsDo(refuses);
  world.env = { ...world.env, MPREG_PEER_KEY: "the next key", MPREG_PEER_KEY_PREVIOUS: world.env.MPREG_PEER_KEY };
  world.restart();
  await world.visit();
  expect(world.received.request.headers.get("x-secret")).toBe("open sesame");
  world.hubsDo(undefined);
  await world.update();
  world.hubsDo(refuses);
  world.env = { ...world.env, MPREG_PEER_KEY_PREVIOUS: "" };
  world.restart();
  expect((await world.visit()).status).toBe(200);
});

test("REG-160: a cluster that recovers in its window is a last resort, also from the stored copy", async () => {
  const world = new World();
  const { catalog } = world.region;
  const maintenance = { startsAt: 0, endsAt: Date.now() + MONTH_MS };
  for (const healthInWindow of [null, PASSES_IN_WINDOW]) {
    const extension = { ...CLUSTER_DEFAULTS.extension, allowsLastResort: true, healthInWindow };
    for (const view of [...catalog.clusters()])
      catalog.putCluster({ ...view, record: { ...view.record, state: "maintenance", maintenance, extension } });
    world.hubsDo(undefined);
    world.restart();
    await world.update();
    world.hubsDo(refuses);
    world.restart();
    expect((await world.visit()).status).toBe(healthInWindow ? 200 : 503);
  }
});

test("a damaged, empty or foreign copy is ignored and replaced", async () => {
  const world = new World();
  await world.update();
  const { env } = world;
  const whole = world.copy.value as ArrayBuffer;
  const cases = [whole.slice(0, -1), new ArrayBuffer(0)].map((value) => ({ value, env }));
  for (const sample of [{ value: whole, env: { ...env, MPREG_PEER_KEY: "another federation's key" } }, ...cases]) {
    world.copy.value = sample.value;
    world.env = sample.env;
    world.hubsDo(refuses);
    world.restart();
    expect((await world.visit()).status).toBe(503);
  }
  world.hubsDo(undefined);
  await world.update();
  expect(world.copy.value?.byteLength).toBe(whole.byteLength);
});

test("ten isolates write the copy once for a change of state, and never for a change of load", async () => {
  const world = new World();
  const workers = Array.from({ length: 10 }, () => siteWorker());
  const everyoneUpdates = async (rounds: number): Promise<void> => {
    for (const worker of Array<typeof workers>(rounds).fill(workers).flat()) {
      world.worker = worker;
      await world.update();
    }
    await world.pass(300_000);
  };
  await everyoneUpdates(1);
  world.put("a", { record: { load: 0.5, updatedAt: 7 }, service: { load: 0.5 } });
  await everyoneUpdates(2);
  expect(world.copy.writes).toBe(1);
  world.put("a", { record: { state: "draining" } });
  await everyoneUpdates(1);
  await everyoneUpdates(1);
  expect(world.copy.writes).toBe(2);
});

describe("where calls are billed", () => {
  const errs = (): Response => new Response(null, { status: 500 });
  const errors = ({ region }: World): number => errorsOf(sumOf(region.traffic.all()));

  /** The region answers as one with the profile `economy`. The isolate has a fresh catalog and nothing to report. */
  async function billedWorld(freshnessMs: number | null = null, env: Partial<World["env"]> = {}): Promise<World> {
    const world = new World({ request_headers: { "x-secret": "open sesame" } });
    world.env = { ...world.env, ...env };
    world.region.pace = { wait_ms: 5_000, freshness_ms: freshnessMs };
    world.put("b", { at: FAR });
    await world.visit();
    await world.pass(30_000);
    world.calls.length = 0;
    return world;
  }

  /** Sends a request to each isolate every `pauseMs`, and returns the clusters that answered. */
  async function visitAll(world: World, isolates: readonly SiteWorker[], rounds: number, pauseMs: number) {
    const answers: string[] = [];
    for (let round = 0; round < rounds; round++)
      for (const isolate of isolates) {
        world.worker = isolate;
        answers.push(await world.read());
        await world.pass(pauseMs / isolates.length);
      }
    return answers;
  }

  test("SITE-14: one call of any isolate brings a drain to all isolates of a data centre", async () => {
    const world = await billedWorld();
    const isolates = [siteWorker(), siteWorker(), siteWorker()];
    await world.pass(60_000);
    await visitAll(world, isolates, 1, 11_000);
    expect(feedCalls(world)).toHaveLength(1);
    world.put("a", { record: { state: "draining" } });
    // Time waits for ciphers only between two steps.
    for (let step = 0; step < 40; step++) await world.pass(100);
    expect(await visitAll(world, isolates, 1, 0)).toEqual(["b", "b", "b"]);
    expect(feedCalls(world)).toHaveLength(2);
    for (let step = 0; step < 30; step++) await world.pass(1_000);
    expect(counted(world)).toBe(1 + 6);
  });

  test.each([
    ["15 s by default", null, {}, 15_000],
    ["what the user has chosen", 1_000, {}, 1_000],
    ["the region's pace on own machines", null, { MPREG_SELF_HOSTED: "1" }, 5_000],
  ])("SITE-14: the freshness of a busy isolate's catalog is %s", async (_, chosenMs, env, freshnessMs) => {
    const world = await billedWorld(chosenMs, env);
    await world.pass(60_000);
    await world.visit();
    world.put("a", { record: { state: "draining" } });
    const answers = await visitAll(world, [world.worker], 6, freshnessMs / 4.5);
    expect([answers[3], answers[5]]).toEqual(["a", "b"]);
    expect(world.cache.size).toBe(freshnessMs === 15_000 ? 1 : 0);
  });

  test("SITE-14: the shared copy hides secrets, and is ignored if it is old, from the future, foreign or damaged", async () => {
    const world = await billedWorld();
    const { env } = world;
    const [[address, sealed] = ["", new ArrayBuffer(0)]] = world.cache;
    expect(new TextDecoder().decode(sealed)).not.toMatch(/sesame|shop/);
    // The last call was made when the first catalog became due.
    const writtenAt = Date.now() - 15_000;
    const callsOfNewIsolate = async (at: number, copy = sealed, key = env.MPREG_PEER_KEY): Promise<number> => {
      vi.clearAllTimers().setSystemTime(at);
      world.cache.set(address, copy);
      world.env = { ...env, MPREG_PEER_KEY: key };
      world.calls.length = 0;
      world.restart();
      await world.visit();
      return Math.min(1, feedCalls(world).length);
    };
    expect(await callsOfNewIsolate(writtenAt + 1_000)).toBe(0);
    expect(await callsOfNewIsolate(writtenAt + 46_000)).toBe(1);
    expect(await callsOfNewIsolate(writtenAt - MONTH_MS)).toBe(1);
    expect(await callsOfNewIsolate(writtenAt + 1_000, sealed.slice(0, -1))).toBe(1);
    expect(await callsOfNewIsolate(writtenAt + 1_000, sealed, "another federation's key")).toBe(1);
  });

  /** Returns the cluster that answers a write, and the seconds for which the visitor has waited. */
  async function timedWrite(world: World): Promise<[string, number]> {
    const before = Date.now();
    let tookMs = -1;
    const answer = world.start("/", {}, { method: "POST" }).finally(() => (tookMs = Date.now() - before));
    for (let step = 0; tookMs < 0; step++) await world.pass(step < 5 ? 10 : 100);
    return [await (await answer).text(), Math.round(tookMs / 1_000)];
  }

  describe.each(["idle", "new"])("SITE-30: in an isolate that is %s", (kind) => {
    const writeAfter = async (world: World, ms: number): Promise<[string, number]> => {
      // The work that the last request has planned ends first.
      for (let step = 0; step < 12; step++) await world.pass(1_000);
      await world.pass(ms - 12_000);
      if (kind === "new") world.restart();
      return timedWrite(world);
    };

    test.each([
      ["answers", undefined, 0],
      ["refuses", refuses, 0],
      ["hangs", hangs, 1],
    ])("the first request follows a change of 45 s ago, if the nearest region %s", async (_, near, seconds) => {
      const world = await billedWorld();
      world.region.apply(NEW_SITE, [{ name: "web", request_headers: { "x-secret": "new" } }]);
      world.put("a", { record: { state: "draining" } });
      world.does.near = near;
      expect(await writeAfter(world, 45_000)).toEqual(["b", seconds]);
      expect(world.received.request.headers.get("x-secret")).toBe("new");
    });

    test("only the first visitor waits for hubs that hang, and their return is noticed", async () => {
      const world = await billedWorld();
      world.hubsDo(hangs);
      const waits = [];
      for (const ms of [60_000, 30_000, 30_000, 30_000, 600_000]) waits.push((await writeAfter(world, ms))[1]);
      expect(waits).toEqual([4, 0, 0, 0, 1]);
      await writeAfter(world, 12_000);
      for (let step = 0; step < 12; step++) await world.pass(1_000);
      world.hubsDo(undefined);
      world.put("a", { record: { state: "draining" } });
      expect(await writeAfter(world, 45_000)).toEqual(["b", 0]);
    });
  });

  test("SITE-30: the visitors of a data centre share one call for an expired catalog", async () => {
    const world = await billedWorld();
    await world.pass(MONTH_MS);
    const others = Array.from({ length: 5 }, () => world.start());
    await visitAll(world, [world.worker, siteWorker()], 1, 100);
    await Promise.all(others);
    expect(feedCalls(world)).toHaveLength(1);
  });

  test("SITE-14: a site works without a cache", async () => {
    const world = await billedWorld();
    vi.stubGlobal("caches", { open: () => Promise.reject(new Error("No Cache was configured")) });
    world.restart();
    await world.visit();
    world.put("a", { record: { state: "draining" } });
    await world.pass(15_000);
    expect([await world.read(), counted(world)]).toEqual(["b", 2]);
  });

  test("a host that was just applied works at once, despite a fresh shared copy and many earlier calls", async () => {
    const world = await billedWorld();
    for (let second = 0; second < 30; second++) {
      void world.worker.scheduled(null, world.env, { waitUntil: () => undefined });
      await world.pass(1_000);
    }
    for (const host of ["new.example", "newer.example"]) {
      world.region.apply([{ hosts: [host], service: "web" }], [{ name: "web" }]);
      expect((await world.visit(`https://${host}/`)).status).toBe(200);
      world.restart();
    }
  });

  test.each([
    ["refuses", refuses],
    ["gets Cloudflare's 522", () => new Response(null, { status: 522 })],
    ["hangs", hangs],
  ])("SITE-16: no read fails if a cluster %s, and the catalog is a month old", async (_, dead) => {
    const world = await billedWorld();
    world.hubsDo(refuses);
    await world.pass(MONTH_MS);
    world.does.a = dead;
    expect(await visitAll(world, [world.worker, siteWorker()], 3, 1_000)).toEqual(Array(6).fill("b"));
  });

  test("SITE-16: no read fails if a cluster dies, and the catalog still shows the other as drained", async () => {
    const world = await billedWorld();
    world.put("b", { record: { state: "draining" } });
    await world.update();
    await world.pass(8_000);
    world.put("b");
    world.does.a = refuses;
    expect(await world.read()).toBe("b");
  });

  test("SITE-15: an error is reported at once with the successes before it, and endless errors every 5 s", async () => {
    const world = await billedWorld();
    await world.update();
    await visitAll(world, [world.worker], 5, 200);
    expect(counted(world)).toBe(2);
    world.does.a = world.does.b = errs;
    await world.visit();
    await world.pass(1);
    expect([counted(world), errors(world)]).toEqual([8, 1]);
    await visitAll(world, [world.worker], 25, 500);
    world.calls.length = 0;
    await visitAll(world, [world.worker], 20, 1_000);
    expect(feedCalls(world)).toHaveLength(4);
    await world.pass(5_000);
    expect(errors(world)).toBe(46);
  });

  test("SITE-15: a busy isolate holds back too few successes to raise the error rate", async () => {
    const world = await billedWorld();
    await world.update();
    await visitAll(world, [world.worker], REQUESTS_PER_REPORT - 1, 20);
    expect(counted(world)).toBe(2);
    await visitAll(world, [world.worker], 1, 20);
    expect(counted(world)).toBe(2 + REQUESTS_PER_REPORT);
  });
});

test.each(["a", "c"])("SITE-16: a request reaches %s, which has just replaced the only cluster", async (id) => {
  const world = new World();
  world.region.pace = { wait_ms: 5_000 };
  world.region.catalog.removeCluster("b");
  await world.visit();
  await world.pass(1_000);
  world.region.catalog.removeCluster("a");
  world.region.put(id, "https://new.example", ["web"]);
  world.does.a = refuses;
  expect(await world.read()).toBe("new");
});

test("SITE-16: requests stop waiting for updates once an update has shown no replacement", async () => {
  const world = new World();
  world.region.pace = { wait_ms: 5_000 };
  world.region.catalog.removeCluster("b");
  await world.visit();
  await world.pass(1_000);
  world.does.a = refuses;
  const waits = vi.spyOn(Follower.prototype, "awaitRecent");
  for (let i = 0; i < 10; i++) await world.visit();
  expect(waits.mock.calls.filter(([, , needsNext]) => needsNext)).toHaveLength(1);
  waits.mockRestore();
});

test.each([
  ["the catalog has become old", 10_000],
  ["the clock was set back", -3_600_000],
])("SITE-16: after a futile wait, a request reaches a cluster's new address if %s", async (_, stepMs) => {
  const world = new World();
  world.region.pace = { wait_ms: 5_000 };
  world.region.catalog.removeCluster("b");
  await world.visit();
  await world.pass(1_000);
  world.does.a = refuses;
  await world.visit();
  await world.pass(1_000);
  vi.setSystemTime(Date.now() + stepMs);
  if (stepMs < 0) {
    // The step has also expired the catalog, which this request replaces.
    await world.visit("https://other.example");
    await world.pass(1_000);
  }
  world.region.put("a", "https://new.example", ["web"]);
  expect(await world.read()).toBe("new");
});

test("ROUTE-95: the clusters of a missing hub remain last resorts, until the hub returns or is removed", async () => {
  const world = new World();
  const { region } = world;
  const putAway = (id: string, spec = {}): void =>
    void region.catalog.putCluster({ ...region.put(id, `https://${id}.example`, ["web"], spec), owner: "away" });
  const readAfterRemoving = async (...ids: string[]): Promise<string> => {
    for (const id of ids) region.catalog.removeCluster(id);
    for (const _ of ["changed", "unchanged"]) await world.update();
    return world.read();
  };
  putAway("a", { record: { state: "draining", draining: true } });
  putAway("c");
  world.put("b", { at: FAR });
  expect(await world.read()).toBe("c");
  region.missingHubs = ["away"];
  expect(await readAfterRemoving("a", "c")).toBe("b");
  expect(await readAfterRemoving("b")).toBe("c");
  await world.pass(600_000);
  await world.update();
  world.cache.clear();
  world.restart();
  expect(await readAfterRemoving()).toBe("c");
  world.put("c", { record: { state: "draining", draining: true } });
  expect(await readAfterRemoving()).toContain("Back soon");
  putAway("c");
  await world.update();
  expect(await readAfterRemoving("c")).toBe("c");
  region.missingHubs = undefined;
  expect(await readAfterRemoving()).toContain("Back soon");
});

test("ROUTE-99: a shared copy whose writer's clock was ahead replaces no later catalog", async () => {
  const world = new World();
  const { region } = world;
  const answer = region.answer.bind(region);
  let aheadMs = 60_000;
  region.pace = { wait_ms: 0, freshness_ms: 15_000 };
  region.answer = (request) => ({
    ...answer(request),
    progress: { is_current: true, log: { id: 1, revision: 1 }, at: Date.now() - aheadMs },
  });
  await world.visit().then(() => world.pass(1_000));
  const written = [...world.cache];
  expect(written).toHaveLength(1);
  vi.setSystemTime(Date.now() - aheadMs);
  aheadMs = 0;
  region.catalog.removeCluster("a").removeCluster("b");
  world.put("c");
  world.cache.clear();
  world.copy.value = null;
  world.restart();
  expect(await world.read()).toBe("c");
  await world.pass(62_000);
  for (const [url, bytes] of written) world.cache.set(url, bytes);
  expect(await world.read()).toBe("c");
});
