import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Random } from "../../base/random.ts";
import { Metrics } from "../../base/telemetry/metrics.ts";
import type { HubIdentity } from "../../base/types.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { Router, STRATEGIES } from "../routing/index.ts";
import { largeCatalog } from "../routing/testing/large-catalog.ts";
import { clusterView, hubView, MemoryCatalog } from "../routing/testing/memory-catalog.ts";
import { plainQuestion } from "../routing/testing/question.ts";
import { Follower, Mirror, MirrorSource } from "./index.ts";
import { PART_CLUSTERS } from "./mirror-source.ts";

const PLACES = [
  { latitude: 50.11, longitude: 8.68 },
  { latitude: 39.04, longitude: -77.49 },
  { latitude: 1.35, longitude: 103.82 },
  { latitude: -33.87, longitude: 151.21 },
];
const place = fc.constantFrom(...PLACES);
const name = (prefix: string) => fc.nat(5).map((n) => `${prefix}${n}`);

/** A random catalog change. */
const change = fc.oneof(
  fc
    .record({ id: name("h"), at: place, state: fc.constantFrom("alive", "suspect", "failed") })
    .map((hub) => (c: MemoryCatalog) => {
      c.since.set(hub.id, c.version * 10);
      c.putHub(
        hubView({ hubId: hub.id, at: hub.at, state: hub.state as "alive", parent: hub.id === "h0" ? null : "h0" }),
      );
    }),
  fc
    .record({
      id: name("c"),
      owner: name("h"),
      at: place,
      load: fc.nat(100),
      rtt: fc.option(fc.nat(900)),
      vouched: fc.boolean(),
    })
    .map(({ id, owner, at, load, rtt, vouched }) => (c: MemoryCatalog) => {
      const checkRttMs = rtt === null ? null : rtt / 10;
      c.putCluster(
        clusterView(id, { owner, at, vouched, record: { load: load / 100, checkRttMs, updatedAt: c.version } }),
      );
    }),
  name("c").map((id) => (c: MemoryCatalog) => void c.removeCluster(id)),
  fc
    .record({ origin: name("h"), peer: name("h"), rtt: fc.nat(3_000) })
    .map(({ origin, peer, rtt }) => (c: MemoryCatalog) => {
      c.putLinks(origin, [{ peer, rttMs: rtt / 10, loss: 0, utilisation: 0 }]);
    }),
);

const QUESTION = plainQuestion("api", { latitude: 48.85, longitude: 2.35 });
const all = { standing: null, protocolVersion: NEWEST_VERSION };
const self: HubIdentity = hubView({ hubId: "h0", at: PLACES[0] as (typeof PLACES)[0] });
const routerOf = (catalog: MemoryCatalog | Mirror) =>
  new Router({ self, catalog, config: { maxGraphCacheSize: 1_000 }, metrics: new Metrics(), random: new Random(1) });

/** Syncs the follower and returns its mirror. */
function brought(follower: Follower, source: MirrorSource): Mirror {
  while (!follower.hear(source.since(follower.request)));
  return follower.mirror as Mirror;
}

test("ROUTE-51: a mirror gives exactly the hub's answer after any changes", async () => {
  await fc.assert(
    fc.property(fc.array(fc.array(change, { maxLength: 12 }), { maxLength: 8 }), (rounds) => {
      const catalog = new MemoryCatalog().putHub(hubView({ hubId: "h0", at: self.coordinates }));
      const source = new MirrorSource("h0", catalog);
      const follower = new Follower();
      const mirror = brought(follower, source);
      const hub = routerOf(catalog);
      const edge = routerOf(mirror);
      for (const [round, changes] of rounds.entries()) {
        for (const apply of changes) apply(catalog);
        expect(source.since(follower.request).whole).toBe(null);
        expect(brought(follower, source)).toBe(mirror);
        for (const strategy of STRATEGIES) {
          const question = { ...QUESTION, strategy, explain: true, decisionId: `d${round}` };
          const now = 1_000_000 + round;
          expect(JSON.stringify(edge.route(question, now))).toBe(JSON.stringify(hub.route(question, now)));
        }
      }
    }),
    { numRuns: 150 },
  );
});

test("ROUTE-52: only changes are sent, unless the edge is too far behind or has switched hubs", () => {
  const catalog = new MemoryCatalog().putHub(hubView({ hubId: "h0", at: self.coordinates }));
  for (let i = 0; i < 200; i++) catalog.putCluster(clusterView(`c${i}`));
  const source = new MirrorSource("h0", catalog);
  const mirror = new Mirror(source.since(all));
  expect(source.since({ ...all, standing: mirror.standing })).toMatchObject({ whole: null, changes: new Uint8Array() });
  catalog.putCluster(clusterView("c7", { record: { load: 0.5 } }));
  const { changes } = source.since({ ...all, standing: mirror.standing });
  expect(changes.length).toBeGreaterThan(0);
  expect(changes.length).toBeLessThanOrEqual(200);
  expect(source.since({ ...all, standing: { ...mirror.standing, hubId: "h1" } }).whole).not.toBe(null);
  for (let i = 0; i < 100; i++) catalog.putCluster(clusterView("c7", { record: { load: i / 100 } }));
  const anew = source.since({ ...all, standing: mirror.standing });
  expect(anew.whole).not.toBe(null);
  expect(new Mirror(anew).cluster("c7")?.record.load).toBe(0.99);
});

test("ROUTE-49: the data age includes the time since the edge's last sync", () => {
  const catalog = new MemoryCatalog()
    .putHub(hubView({ hubId: "h0", at: self.coordinates }))
    .putCluster(clusterView("c", { owner: "h0" }));
  const edge = routerOf(new Mirror(new MirrorSource("h0", catalog).since(all)));
  const ageAt = (now: number, heardAt: number) => edge.route(QUESTION, now, heardAt);
  expect(ageAt(5_000, 5_000)).toMatchObject({ value: { data_age_ms: 0 } });
  expect(ageAt(9_000, 5_000)).toMatchObject({ value: { data_age_ms: 4_000 } });
  expect(edge.route({ ...QUESTION, maxAgeMs: 3_999 }, 9_000, 5_000)).toMatchObject({ problem: { code: "stale" } });
});

test("ROUTE-52: a snapshot in parts converges despite concurrent changes", () => {
  const catalog = new MemoryCatalog().putHub(hubView({ hubId: "h0", at: self.coordinates }));
  const put = (i: number, load: number) => void catalog.putCluster(clusterView(`c${i}`, { record: { load } }));
  for (let i = 0; i < 3 * PART_CLUSTERS; i++) put(i, 0);
  const source = new MirrorSource("h0", catalog);
  const follower = new Follower();
  let parts = 0;
  for (let isCurrent = false; !isCurrent; parts++) {
    isCurrent = follower.hear(source.since(follower.request));
    if (isCurrent) break;
    expect(follower.mirror).toBe(null);
    // Change one cluster that was already sent and one that was not, add one and remove one.
    for (const i of [parts, 3 * PART_CLUSTERS - 1 - parts, 3 * PART_CLUSTERS + parts]) put(i, 0.5);
    catalog.removeCluster(`c${PART_CLUSTERS + parts}`);
  }
  expect(parts).toBe(3);
  const inOrder = (view: MemoryCatalog | Mirror) =>
    [...view.clusters()].map((cluster) => JSON.stringify(cluster)).sort();
  expect(inOrder(follower.mirror as Mirror)).toEqual(inOrder(new Mirror(source.since(all))));
  expect([...(follower.mirror as Mirror).clustersOffering("api")]).toHaveLength(inOrder(catalog).length);
});

test("ROUTE-52: an edge whose hub fails loads another hub's snapshot in parts", () => {
  const catalog = new MemoryCatalog().putHub(hubView({ hubId: "h0", at: self.coordinates }));
  for (let i = 0; i < 2 * PART_CLUSTERS; i++) catalog.putCluster(clusterView(`c${i}`));
  const [first, second] = ["h0", "h1"].map((id) => new MirrorSource(id, catalog)) as [MirrorSource, MirrorSource];
  const follower = new Follower();
  const before = brought(follower, first);
  expect(follower.hear(second.since(follower.request))).toBe(false);
  // The previous mirror stays in use until the new one is complete.
  expect([follower.hubId, follower.mirror]).toEqual(["h1", before]);
  const after = brought(follower, second);
  expect([after.hubId, [...after.clusters()].length]).toEqual(["h1", 2 * PART_CLUSTERS]);
});

test("ROUTE-52: a later part from another hub is ignored, even with the same version", () => {
  const catalog = new MemoryCatalog().putHub(hubView({ hubId: "h0", at: self.coordinates }));
  for (let i = 0; i < 2 * PART_CLUSTERS; i++) catalog.putCluster(clusterView(`c${i}`));
  const [first, second] = ["h0", "h1"].map((id) => new MirrorSource(id, catalog)) as [MirrorSource, MirrorSource];
  brought(new Follower(), second);
  const follower = new Follower();
  follower.hear(first.since(follower.request));
  expect([...brought(follower, second).clusters()].length).toBe(2 * PART_CLUSTERS);
});

test("ROUTE-51: a partial mirror gives exactly the hub's answer, while other services change what it predicts", () => {
  const catalog = new MemoryCatalog();
  for (const [i, at] of PLACES.entries()) catalog.putHub(hubView({ hubId: `h${i}`, at }));
  for (let i = 0; i <= PART_CLUSTERS; i++) catalog.putCluster(clusterView(`idle${i}`, { service: { name: "idle" } }));
  const source = new MirrorSource("h0", catalog);
  const follower = new Follower();
  const hub = routerOf(catalog);
  const random = new Random(1);
  const anyPlace = () => PLACES[random.below(PLACES.length)] as (typeof PLACES)[0];
  const services = ["s0"];
  follower.hear(source.since(follower.requestFor(services)));
  const mirror = follower.mirror as Mirror;
  const edge = routerOf(mirror);
  for (let round = 1; round <= 120; round++) {
    const id = `c${random.below(20)}`;
    const rttMs = 200 + random.below(200);
    if (round % 40 === 0) services.push(`s${services.length}`);
    else if (round % 7 === 0) catalog.removeCluster(id);
    else if (round % 11 === 0)
      catalog.putLatency("h0", {
        kind: "latency",
        callers: 0,
        from: `p${round}`,
        coordinates: anyPlace(),
        to: id,
        rttMs,
        observedAt: 0,
      });
    else {
      const owner = `h${random.below(2)}`;
      const name = `s${random.below(5)}`;
      catalog.putCluster(clusterView(id, { owner, at: anyPlace(), service: { name }, record: { checkRttMs: rttMs } }));
    }
    follower.hear(source.since(follower.requestFor(services)));
    for (const service of services) {
      const question = {
        ...QUESTION,
        service,
        position: { ...QUESTION.position, place: "h0" },
        explain: true,
        decisionId: "d",
      };
      expect(JSON.stringify(edge.route(question, 0))).toBe(JSON.stringify(hub.route(question, 0)));
    }
  }
  expect([mirror.covers("s3"), mirror.covers("s4"), mirror.cluster("idle0")]).toEqual([true, false, undefined]);
});

test("ROUTE-52: an edge gets only its services, unless the catalog is small or the hub sends everything", () => {
  const follower = new Follower();
  const source = new MirrorSource("global", largeCatalog(1_100, 110));
  expect(follower.hear(source.since(follower.requestFor(["service-7"])))).toBe(true);
  expect([...(follower.mirror as Mirror).clusters()]).toHaveLength(10);
  const { only: _, ...understood } = follower.requestFor(["service-7"]);
  follower.hear(source.since(understood));
  while (!follower.hear(source.since(follower.requestFor(["service-7"]))));
  expect([...(follower.mirror as Mirror).clusters()]).toHaveLength(1_100);
  expect(new MirrorSource("global", largeCatalog(20, 2)).since(new Follower().requestFor(["a"])).only).toBe(undefined);
});
