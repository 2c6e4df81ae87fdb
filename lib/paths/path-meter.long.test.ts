import { expect, test } from "vitest";
import { Random } from "../../hub-core/base/random.ts";
import { clusterView, MemoryCatalog } from "../../hub-core/catalog/routing/testing/memory-catalog.ts";
import { plainQuestion } from "../../hub-core/catalog/routing/testing/question.ts";
import { routerOver } from "../../hub-core/catalog/routing/testing/router.ts";
import { measuredPathOf, measuredText } from "./measured-parameter.ts";
import { MAX_PROBES_PER_MINUTE, PathMeter, RANKED } from "./path-meter.ts";

const DUBLIN = { latitude: 53.35, longitude: -6.25 };
/** By the map, London is the nearest, and Singapore is no close alternative. */
const CLUSTERS = {
  london: { latitude: 51.5, longitude: -0.1 },
  amsterdam: { latitude: 52.35, longitude: 4.9 },
  frankfurt: { latitude: 50.1, longitude: 8.7 },
  singapore: { latitude: 1.35, longitude: 103.8 },
};

/** A caller in Dublin with the real router, on a virtual clock. */
class Caller {
  now = 1_000_000;
  readonly truth: Record<string, number> = { london: 11, amsterdam: 18, frankfurt: 25, singapore: 170 };
  readonly catalog = new MemoryCatalog();
  readonly probed: { readonly id: string; readonly at: number }[] = [];
  serviceMs = 80;
  jitterMs = 0;
  lagMs = 0;
  /** The mean of a lag that the caller cannot see, as in a Worker or on a machine that lacks CPU time. */
  unseenLagMs = 0;
  mayProbe = (_url: string): boolean => true;
  /** The handshake and the headers of the clusters that are behind a CDN. */
  readonly cdn = new Map<string, { readonly ms: number; readonly headers: Headers }>();
  readonly #sleepers: { readonly until: number; readonly wake: () => void }[] = [];
  readonly #random: Random;
  readonly #router = routerOver(this.catalog);
  readonly meter = new PathMeter({
    now: () => this.now,
    sleep: (ms) => new Promise((wake) => this.#sleepers.push({ until: this.now + ms, wake })),
    isOnCloudflare: false,
  });

  constructor(clusters: Record<string, typeof DUBLIN> = CLUSTERS, seed = 1) {
    this.#random = new Random(seed);
    for (const [id, at] of Object.entries(clusters)) this.catalog.putCluster(clusterView(id, { at }));
  }

  /** Sends a request to each service every second, and returns the clusters that they reached. */
  async run(seconds: number, services = ["api"]): Promise<string[]> {
    const reached: string[] = [];
    for (let second = 0; second < seconds; second++) {
      this.now += 1_000;
      for (const { until, wake } of this.#sleepers.splice(0))
        if (until <= this.now) wake();
        else this.#sleepers.push({ until, wake });
      for (const service of services) reached.push(this.#request(service));
      await new Promise(setImmediate);
    }
    return reached;
  }

  #request(service: string): string {
    const ranking = this.#ranking(service, { own: this.meter.own(service) });
    const clusterId = ranking[0]?.cluster_id as string;
    const headers = this.cdn.get(clusterId)?.headers ?? new Headers();
    const exchange = { service, at: DUBLIN, clusterId, tookMs: this.#delay(clusterId) + this.serviceMs, headers };
    if (!this.meter.answered(exchange)) return clusterId;
    const handshake = async (url: string) => {
      const id = new URL(url).hostname.replace(".example", "");
      this.probed.push({ id, at: this.now });
      const lagMs = this.lagMs * this.#random.float();
      const unseenMs = this.unseenLagMs && -this.unseenLagMs * Math.log(1 - this.#random.float());
      return { tookMs: (this.cdn.get(id)?.ms ?? this.#delay(id)) + lagMs + unseenMs, lagMs };
    };
    const rankings = [ranking, this.#ranking(service, { limit: RANKED })];
    void this.meter.review(service, rankings, { mayProbe: this.mayProbe, handshake });
    return clusterId;
  }

  #ranking(service: string, more: object) {
    const reply = this.#router.route({ ...plainQuestion(service, DUBLIN), sticky: "one", ...more }, this.now);
    return reply.ok ? [reply.value.chosen, ...reply.value.alternatives] : [];
  }

  #delay(id: string): number {
    return (this.truth[id] ?? 30) + this.jitterMs * this.#random.float() ** 3;
  }
}

const changes = (reached: readonly string[]): string[] => reached.filter((id, i) => id !== reached[i - 1]);

test("LAT-11: traffic corrects the map, with a few probes of the close clusters only", async () => {
  const caller = new Caller();
  caller.truth.london = 45;
  expect(changes(await caller.run(300))).toEqual(["london", "amsterdam"]);
  expect(new Set(caller.probed.map(({ id }) => id))).toEqual(new Set(["london", "amsterdam", "frankfurt"]));
  expect(caller.probed.length).toBeLessThanOrEqual(14);
});

test.each([0, 7, 19, 29])(
  "LAT-12: a path that slows down after %i s is left and rejoined within a minute",
  async (s) => {
    const caller = new Caller();
    await caller.run(100 + s);
    caller.truth.london = 111;
    expect((await caller.run(45)).at(-1)).toBe("amsterdam");
    expect(changes(await caller.run(600))).toEqual(["amsterdam"]);
    caller.truth.london = 11;
    expect((await caller.run(70)).at(-1)).toBe("london");
  },
);

test.each([
  ["three clusters at one place", { a: CLUSTERS.london, b: CLUSTERS.london, c: CLUSTERS.london }],
  ["all near places", { a: CLUSTERS.london, b: CLUSTERS.amsterdam, c: CLUSTERS.frankfurt }],
])("LAT-12: a caller leaves for a distant cluster if the paths to %s slow down", async (_, near) => {
  const caller = new Caller({ ...near, virginia: { latitude: 39, longitude: -77.5 } });
  Object.assign(caller.truth, { a: 12, b: 18, c: 25, virginia: 80 });
  expect(await caller.run(100)).not.toContain("virginia");
  Object.assign(caller.truth, { a: 112, b: 118, c: 125 });
  await caller.run(60);
  expect(changes(await caller.run(600))).toEqual(["virginia"]);
});

test("LAT-12: a slow cluster stays left although many others have overtaken it", async () => {
  const others = Array.from({ length: 12 }, (_, i) => [`c${i}`, { latitude: 48 + i / 5, longitude: 8 }] as const);
  const caller = new Caller({ london: CLUSTERS.london, ...Object.fromEntries(others) });
  caller.truth.london = 111;
  await caller.run(60);
  expect(await caller.run(600)).not.toContain("london");
});

test("LAT-12: a path that slows down is also left if its service is slow and irregular", async () => {
  const caller = new Caller();
  for (let second = 0; second < 200; second++) {
    caller.serviceMs = 300 + ((second * 137) % 400);
    if (second === 140) caller.truth.london = 111;
    const [reached] = await caller.run(1);
    if (second < 140 || second > 185) expect(reached, `after ${second} s`).toBe(second < 140 ? "london" : "amsterdam");
  }
});

test("LAT-12: a busy caller does not take its own lag for the network's time", async () => {
  const caller = new Caller();
  caller.lagMs = 120;
  expect(changes(await caller.run(900))).toEqual(["london"]);
  caller.lagMs = 0;
  caller.truth.london = 111;
  expect((await caller.run(60)).at(-1)).toBe("amsterdam");
});

test.each([
  [15, 0],
  [50, 0],
  [150, 0],
  [15, 100],
  [50, 100],
  [150, 100],
])("LAT-13: an unseen lag of %i ms from second %i on misroutes under 3 in 100 requests", async (lagMs, after) => {
  const reached: string[] = [];
  for (let seed = 1; seed <= 20; seed++) {
    const caller = new Caller(CLUSTERS, seed);
    await caller.run(after);
    caller.unseenLagMs = lagMs;
    reached.push(...(await caller.run(600)));
  }
  expect(reached.filter((id) => id !== "london").length / reached.length).toBeLessThan(0.03);
});

test("LAT-13: a caller keeps the times that it has learned before a lag began", async () => {
  const caller = new Caller();
  caller.truth.london = 45;
  await caller.run(100);
  caller.unseenLagMs = 150;
  expect(changes(await caller.run(900))).toEqual(["amsterdam"]);
});

test("LAT-13: jitter does not bring a caller back to a slow path", async () => {
  const caller = new Caller();
  await caller.run(100);
  caller.truth.london = 111;
  await caller.run(60);
  caller.jitterMs = 20;
  expect(await caller.run(1_800)).not.toContain("london");
});

test("LAT-13: a caller with an unseen lag still leaves a much slower path, and learns again when the lag ends", async () => {
  const caller = new Caller();
  await caller.run(100);
  caller.unseenLagMs = 15;
  await caller.run(400);
  caller.truth.london = 111;
  expect((await caller.run(60)).at(-1)).toBe("amsterdam");
  caller.unseenLagMs = 0;
  Object.assign(caller.truth, { london: 45, amsterdam: 45 });
  await caller.run(600);
  expect(changes(await caller.run(300))).toEqual(["frankfurt"]);
});

test("LAT-12: a busy caller notices changes that are much larger than its lag", async () => {
  const caller = new Caller();
  await caller.run(100);
  caller.lagMs = 90;
  caller.truth.london = 311;
  expect((await caller.run(45)).at(-1)).toBe("amsterdam");
});

test("LAT-12: one delayed handshake does not become the time of a path that has recovered", async () => {
  const caller = new Caller();
  await caller.run(100);
  caller.truth.london = 111;
  await caller.run(60);
  const before = caller.probed.length;
  caller.truth.london = 30;
  while (!caller.probed.slice(before).some(({ id }) => id === "london")) await caller.run(1);
  caller.truth.london = 11;
  expect((await caller.run(10)).at(-1)).toBe("london");
});

test("LAT-12: neither jitter nor a slow service moves a caller", async () => {
  const caller = new Caller();
  caller.jitterMs = 30;
  await caller.run(120);
  caller.serviceMs = 900;
  expect(changes(await caller.run(1_800))).toEqual(["london"]);
});

test("LAT-2: a handshake with a CDN is no evidence, whether it is too fast or a response shows the CDN", async () => {
  const caller = new Caller();
  caller.truth.london = 35;
  caller.truth.frankfurt = 60;
  caller.cdn.set("frankfurt", { ms: 2, headers: new Headers() });
  expect(await caller.run(200)).not.toContain("frankfurt");
  caller.cdn.set("frankfurt", { ms: 11, headers: new Headers({ "x-amz-cf-id": "1" }) });
  await caller.run(600);
  expect(changes(await caller.run(600))).toEqual(["amsterdam"]);
});

test("LAT-10: measurements and probes end with the traffic", async () => {
  const caller = new Caller();
  await caller.run(100);
  expect(caller.meter.own("api")?.paths).toHaveLength(3);
  expect(caller.meter.takeReport()).toHaveLength(3);
  await caller.run(5, []);
  const probes = caller.probed.length;
  await caller.run(115, []);
  expect([caller.meter.own("api"), caller.meter.takeReport(), caller.probed.length]).toEqual([undefined, null, probes]);
});

test("LAT-11: forbidden endpoints, a service's only cluster and a single request cause no probe", async () => {
  const forbidden = new Caller();
  const alone = new Caller({ london: CLUSTERS.london });
  const once = new Caller();
  forbidden.mayProbe = () => false;
  await Promise.all([forbidden.run(100), alone.run(100), once.run(1)]);
  await once.run(10, []);
  expect([...forbidden.probed, ...alone.probed, ...once.probed]).toEqual([]);
});

test("LAT-11: with many services, probes stay below their budget and below the number of requests", async () => {
  const caller = new Caller({});
  const services = Array.from({ length: 90 }, (_, i) => `s${i}`);
  for (const name of services)
    for (const [id, at] of Object.entries(CLUSTERS))
      caller.catalog.putCluster(clusterView(`${name}-${id}`, { at, service: { name } }));
  const reached = await caller.run(2, services);
  expect(caller.probed.length).toBeLessThanOrEqual(reached.length);
  await caller.run(130, services);
  const inMinuteFrom = (start: number) => caller.probed.filter(({ at }) => at >= start && at < start + 60_000).length;
  const most = Math.max(...caller.probed.map(({ at }) => inMinuteFrom(at)));
  expect(most).toBeGreaterThan(MAX_PROBES_PER_MINUTE / 2);
  expect(most).toBeLessThanOrEqual(MAX_PROBES_PER_MINUTE);
});

test("the parameter measured carries every cluster id", () => {
  const paths = [
    { to: "web@eu:1.a-b_c", kind: "connection", rttMs: 12.5, observedAt: 1_800_000_000_000 },
    { to: "b", kind: "response", rttMs: 30, observedAt: 1_000 },
  ] as const;
  expect(measuredText(paths).split(",").map(measuredPathOf)).toEqual(paths);
  expect(["a=1", "=1@1", "a=-1@1", "a=1e9@1"].map(measuredPathOf)).toEqual([null, null, null, null]);
});

test.each([
  ["agrees with the map", false, { londonMs: 11, publishedMs: 12, responses: 6 }],
  ["is busy", true, { londonMs: 11, publishedMs: 12, responses: 300 }],
  ["finds the nearest cluster slow", true, { londonMs: 200, publishedMs: 12, responses: 6 }],
  ["confirms a published slow path", true, { londonMs: 200, publishedMs: 200, responses: 6 }],
  ["finds that a published slow path has recovered", true, { londonMs: 11, publishedMs: 200, responses: 6 }],
])("LAT-15: an isolate on Cloudflare that %s reports its times: %s", async (_, reports, given) => {
  const meter = new PathMeter({ now: () => 0, sleep: async () => undefined, isOnCloudflare: true });
  const ranking = (["london", "frankfurt"] as const).map((id) => {
    const expected_latency_ms = id === "london" ? given.publishedMs : 35;
    return { cluster_id: id, url: id, score: 0, expected_latency_ms, coordinates: CLUSTERS[id] };
  });
  for (let i = 0; i < given.responses; i++)
    meter.answered({ service: "api", at: DUBLIN, clusterId: "london", tookMs: 300, headers: new Headers() });
  const handshake = async (url: string) => ({ tookMs: url === "london" ? given.londonMs : 35, lagMs: 0 });
  await meter.review("api", [ranking], { mayProbe: () => true, handshake });
  expect(meter.takeReport(ranking) !== null).toBe(reports);
});
