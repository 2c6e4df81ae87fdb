import { expect, test } from "vitest";
import type { Arm } from "../../base/config/hub-config.ts";
import type { RouteAnswer, RouteQuestion } from "./index.ts";
import type { Router } from "./router.ts";
import { type ClusterSpec, clusterView, MemoryCatalog } from "./testing/memory-catalog.ts";
import { plainQuestion } from "./testing/question.ts";
import { routerOver } from "./testing/router.ts";

const HERE = { latitude: 10, longitude: 10 };
const DRAWS = 4_000;

/** In the order of their distance, a thousand kilometres apart. */
function routerTo(specs: Readonly<Record<string, ClusterSpec>>): Router {
  const catalog = new MemoryCatalog();
  Object.entries(specs).forEach(([id, { service, ...spec }], i) => {
    const at = { latitude: HERE.latitude, longitude: HERE.longitude + 10 * i };
    catalog.putCluster(clusterView(id, { at, service: { capacity: 100, ...service }, ...spec }));
  });
  return routerOver(catalog);
}

function answer(router: Router, decisionId: string, now = 0, more: Partial<RouteQuestion> = {}): RouteAnswer {
  const reply = router.route({ ...plainQuestion("api", HERE), decisionId, ...more }, now);
  if (!reply.ok) throw new Error(reply.problem.code);
  return reply.value;
}

/** Returns each cluster's percentage of individually routed clients, which must match the predicted shares. */
function parts(router: Router, now = 0, more: Partial<RouteQuestion> = {}): Readonly<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (let i = 0; i < DRAWS; i++) {
    const { cluster_id } = answer(router, `d-${i}`, now, more).chosen;
    counts[cluster_id] = (counts[cluster_id] ?? 0) + 100 / DRAWS;
  }
  const foretold = router
    .shares({ ...plainQuestion("api", HERE), ...more }, now)
    .map(({ to, part }) => [to, 100 * part]);
  expectParts(counts, Object.fromEntries(foretold));
  return counts;
}

const demand = (value: number): ClusterSpec => ({ service: { load: Math.min(0.95, value), demand: value } });

function expectParts(found: Readonly<Record<string, number>>, wanted: Readonly<Record<string, number>>): void {
  expect(Object.keys(found).sort()).toEqual(Object.keys(wanted).sort());
  for (const [id, part] of Object.entries(wanted)) expect(Math.abs((found[id] ?? 0) - part), id).toBeLessThan(3);
}

test("ROUTE-60: a cluster with twice its target demand spills half to the nearest clusters with capacity", () => {
  const router = routerTo({ near: demand(1.84), next: demand(0.5), third: demand(0.2), last: demand(0) });
  // 92 look for room: 40 find it in the next, 52 in the third.
  expectParts(parts(router), { near: 50, next: 22, third: 28 });
});

test("ROUTE-60: clusters with a capacity of 1 accept spilled clients too, nearest first", () => {
  const single = (value: number): ClusterSpec => ({ service: { ...demand(value).service, capacity: 1 } });
  expectParts(parts(routerTo({ near: single(1.84), next: single(0.5), third: single(0.2), last: single(0) })), {
    near: 50,
    next: 22,
    third: 28,
  });
});

test("ROUTE-60: clients stay with their cluster if the owners of all clusters are down", () => {
  const unvouched = { ...demand(0.5), vouched: false };
  expectParts(parts(routerTo({ near: unvouched, next: unvouched })), { near: 100 });
  expectParts(parts(routerTo({ near: unvouched, next: unvouched, far: demand(0.65) })), { near: 75, far: 25 });
});

test("ROUTE-3: a cluster whose owner is down gets no spilled clients, even if the others are full", () => {
  expectParts(parts(routerTo({ near: demand(1.84), away: { ...demand(0), vouched: false } })), { near: 100 });
});

test("ROUTE-60: up to 92 % of its capacity a cluster keeps all who are nearest to it", () => {
  expectParts(parts(routerTo({ near: demand(0.92), next: demand(0) })), { near: 100 });
});

test("ROUTE-60: a lost cluster's traffic is divided by spare capacity before any load changes", () => {
  const critical = { record: { state: "critical" } } as const;
  const survivors = { a: demand(0.7), b: demand(0.8), c: demand(0.7), d: demand(0.3), e: demand(0) };
  const shared = parts(routerTo({ lost: { ...demand(0.7), ...critical }, ...survivors }));
  expectParts(shared, { a: 29, b: 14, c: 29, d: 28 });
  expectParts(parts(routerTo({ lost: { ...demand(0.7), vouched: false }, ...survivors })), shared);
});

test("ROUTE-60: without spare capacity, the excess is spread over all clusters", () => {
  const lost = { ...demand(0.9), record: { state: "critical" } } as const;
  expectParts(parts(routerTo({ lost, a: demand(0.92), b: demand(0.92) })), { a: 50, b: 50 });
});

test("ROUTE-61: a backup gets clients when those before it are full or lost, however near it is", () => {
  const backup = { record: { metadata: { routing: { priority: 1 } } } };
  expectParts(parts(routerTo({ backup, far: demand(0.5) })), { far: 100 });
  expectParts(parts(routerTo({ backup, far: demand(1.84) })), { far: 50, backup: 50 });
  expectParts(parts(routerTo({ backup, far: { record: { state: "draining" } } })), { backup: 100 });
});

test("ROUTE-32: the only cluster near by takes its clients back over its ramp, too", () => {
  const back = { ...demand(0.6), record: { stateSince: 0, rampUntil: 10_000 } };
  const router = routerTo({ back, next: demand(0.2) });
  expectParts(parts(router, 100), { back: 5, next: 95 });
  expectParts(parts(router, 5_000), { back: 50, next: 50 });
  expectParts(parts(router, 10_000), { back: 100 });
});

test("ROUTE-62: an answer reports the cluster that spilled the client, and why", () => {
  const spilled = (near: ClusterSpec) =>
    Array.from({ length: 50 }, (_, i) => answer(routerTo({ near, next: demand(0) }), `d-${i}`))
      .flatMap(({ spilled }) => spilled ?? [])
      .at(0);
  expect(spilled(demand(2.5))).toEqual({ from: "near", because: "nearly_full" });
  expect(spilled({ ...demand(0.5), record: { state: "draining" } })).toEqual({ from: "near", because: "drain" });
  expect(spilled({ ...demand(0.5), vouched: false })).toEqual({ from: "near", because: "owner_away" });
  expect(spilled({ ...demand(0.5), record: { rampUntil: 10_000 } })).toEqual({ from: "near", because: "returning" });
  expect(spilled(demand(0.5))).toBeUndefined();
});

test("ROUTE-33: spilled clients find room beyond hundreds of full clusters", () => {
  const full = Array.from({ length: 300 }, (_, i) => [`near-${i}`, { ...demand(1.84), at: HERE }]);
  const far = { at: { latitude: 10, longitude: 60 }, service: { capacity: 100_000 } };
  const shares = routerTo({ ...Object.fromEntries(full), far }).shares(plainQuestion("api", HERE), 0);
  expect(shares.find(({ to }) => to === "far")?.part).toBeCloseTo(0.5);
});

const TOKYO = { latitude: 35.7, longitude: 139.7 };
const OSAKA = { latitude: 34.7, longitude: 135.5 };
const FAILED = { state: "critical" } as const;

/** Two pairs of neighbours on different continents. Tokyo has failed, and by default the client's home too. */
function twoPairs(tokyo: number, osaka: number, home: ClusterSpec = { record: FAILED }): Router {
  return routerTo({
    home: { ...demand(0.6), ...home },
    next: demand(0.2),
    tokyo: { at: TOKYO, service: { capacity: tokyo, demand: 0.6 }, record: FAILED },
    osaka: { at: OSAKA, service: { capacity: osaka, demand: 0.2 } },
  });
}

test.each([
  [100, 100],
  [5_000, 5_000],
  [100, 75],
])("ROUTE-60: a distant failure of capacity %i beside %i leaves the nearby room to nearby clients", (tokyo, osaka) => {
  expectParts(parts(twoPairs(tokyo, osaka)), { next: 100 });
});

test("ROUTE-36: a distant failure does not change the first alternative", () => {
  const router = twoPairs(5_000, 5_000, {});
  for (let i = 0; i < 20; i++) expect(answer(router, `d-${i}`).alternatives[0]?.cluster_id).toBe("next");
});

test("ROUTE-33: two failures together overfill no cluster", () => {
  const router = twoPairs(100, 75);
  const shares = [HERE, TOKYO].flatMap((from) => router.shares(plainQuestion("api", from), 0));
  const added = (id: string): number => shares.reduce((sum, { to, part }) => sum + (to === id ? 60 * part : 0), 0);
  expect(added("next")).toBeLessThan(70.01);
  expect(added("osaka")).toBeLessThan(52.51);
});

test("ROUTE-60: a load without a capacity refers to the median capacity, also after that has changed", () => {
  const lost = (capacity: number) =>
    clusterView("lost", { at: HERE, service: { capacity, load: 0.5 }, record: FAILED });
  const catalog = new MemoryCatalog()
    .putCluster(lost(5_000))
    .putCluster(clusterView("next", { at: { ...HERE, longitude: 20 }, service: { capacity: null, load: 0.5 } }))
    .putCluster(clusterView("far", { at: TOKYO, service: { capacity: null } }));
  const router = routerOver(catalog);
  expectParts(parts(router), { next: 80, far: 20 });
  catalog.putCluster(lost(50_000));
  expectParts(parts(router), { next: 80, far: 20 });
});

test("ROUTE-35: equal clusters get equal parts of the clients of two failures", () => {
  const lost = { ...demand(0.6), record: FAILED };
  const twin = { ...demand(0.2), at: { ...HERE, longitude: 30 } };
  expectParts(parts(routerTo({ home: lost, other: lost, a: twin, b: twin })), { a: 50, b: 50 });
});

const v2 = (value: number): ClusterSpec => ({ service: { ...demand(value).service, version: "2.0.0" } });
/** The client is outside the split's only arm, unless `arm` is 0. */
const split = (entry: Partial<Arm> = {}, arm: number | null = null): Partial<RouteQuestion> => ({
  side: { arms: [{ version: "^2", tags: [], share: 0.5, ...entry }], arm },
});
const SHORT = { lost: { ...demand(0.8), record: FAILED }, other: v2(0.1), own: demand(0.7) };

test("ROUTE-64: a side of a split fills its own room, and passes only the excess to another side", () => {
  expectParts(parts(routerTo({ ...SHORT, own: demand(0.1) }), 0, split()), { own: 100 });
  const router = routerTo(SHORT);
  expectParts(parts(router, 0, split()), { own: 25, other: 75 });
  for (let i = 0; i < 20; i++) {
    const { chosen, split: side, explain } = answer(router, `d-${i}`, 0, { ...split(), explain: true });
    expect(side?.kept).toBe(chosen.cluster_id === "own");
    expect(explain?.candidates.find(({ cluster_id }) => cluster_id === chosen.cluster_id)?.eligible).toBe(true);
  }
});

test.each<Partial<Arm>>([{ share: 0 }, { share: 0, canary: "stopped" }, { share: 0.05, canary: "running" }])(
  "ROUTE-64: the arm %j takes no excess",
  (entry) => expectParts(parts(routerTo(SHORT), 0, split(entry)), { own: 100 }),
);

test("ROUTE-64: a canary passes its excess to the stable version while that has a share, but not to ramp up", () => {
  const router = routerTo({ canary: v2(1.84), stable: { service: { capacity: 1_000 } } });
  expectParts(parts(router, 0, split({ canary: "running" }, 0)), { canary: 50, stable: 50 });
  expectParts(parts(router, 0, split({ canary: "running", share: 1 }, 0)), { canary: 100 });
  const canary = { ...v2(0.5), record: { stateSince: 0, rampUntil: 10_000 } };
  expectParts(parts(routerTo({ canary, stable: demand(0.1) }), 100, split({}, 0)), { canary: 100 });
});

test("ROUTE-64: a side keeps the room that its own spilled clients need", () => {
  expectParts(parts(routerTo({ ...SHORT, gone: { ...v2(0.6), record: FAILED } }), 0, split()), { own: 75, other: 25 });
  expectParts(parts(routerTo({ ...SHORT, gone: { ...v2(0.9), record: FAILED } }), 0, split()), { own: 100 });
});

test("ROUTE-36: excluded clusters count as failed only in a proxy's failover", () => {
  const router = routerTo({ a: demand(0.5), b: { ...demand(0.3), at: HERE }, busy: demand(0.82), far: demand(0.1) });
  expectParts(parts(router, 0, { exclude: ["a", "b"] }), { busy: 100 });
  expectParts(parts(router, 0, { exclude: ["a", "b"], failed: ["a", "b"] }), { busy: 10, far: 90 });
  expectParts(parts(router, 0, { exclude: ["a", "b"], failed: ["b"] }), { busy: 27, far: 73 });
});

test("ROUTE-60: traffic that one lost cluster had taken from another counts once", () => {
  const second = { service: { demand: 0.4, load: 0.8 }, record: FAILED };
  const after = (first: number): Router =>
    routerTo({ first: { ...demand(first), record: FAILED }, second, next: demand(0.1), far: demand(0.1) });
  expectParts(parts(after(0.4)), { next: 100 });
  // Without another failure to explain it, the load is the better estimate.
  expectParts(parts(routerTo({ second, next: demand(0.5), far: demand(0.1) })), { next: 50, far: 50 });
});

test("SPILL-4: on a full planet, clients move only to even out the demands", () => {
  expectParts(parts(routerTo({ near: demand(3), far: demand(3) })), { near: 100 });
  expectParts(parts(routerTo({ near: demand(2), far: demand(4) })), { near: 100 });
  expectParts(parts(routerTo({ near: demand(4), far: demand(2) })), { near: 75, far: 25 });
});

function reasons(router: Router): string {
  return Array.from({ length: 50 }, (_, i) => answer(router, `d-${i}`, 100).selection.reason).join("\n");
}

test("ROUTE-68: a reason names the signal that has spilled the client", () => {
  expect(reasons(routerTo({ near: demand(1.84), next: demand(0) }))).toMatch(/load of 95%.* is 184% of its capacity/);
  const back = { service: { capacity: null }, record: { stateSince: 0, rampUntil: 10_000 } };
  const recovered = reasons(routerTo({ near: back, next: back }));
  expect(recovered).toContain("it stays there, because the clusters that could take it are still ramping up");
  expect(recovered).not.toContain("room");
});

test("SPILL-5: sticky clients stay until half of the others have left", () => {
  const kept = (value: number): number | undefined => {
    const router = routerTo({ near: demand(value), next: { service: { capacity: 1_000 } } });
    return router.shares({ ...plainQuestion("api", HERE), sticky: "ada" }, 0)[0]?.part;
  };
  expect([1.84, 3.68].map(kept)).toEqual([1, 0.5]);
});
