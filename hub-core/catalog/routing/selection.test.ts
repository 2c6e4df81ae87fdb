import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { RouteAnswer, RouteQuestion } from "./index.ts";
import { type ClusterSpec, clusterView, MemoryCatalog } from "./testing/memory-catalog.ts";
import { plainQuestion } from "./testing/question.ts";
import { routerOver } from "./testing/router.ts";

const HERE = { latitude: 10, longitude: 10 };
const FAR = { latitude: 10, longitude: 40 };

function answer(specs: Readonly<Record<string, ClusterSpec>>, question: Partial<RouteQuestion> = {}): RouteAnswer {
  const catalog = new MemoryCatalog();
  for (const [id, spec] of Object.entries(specs)) catalog.putCluster(clusterView(id, { at: HERE, ...spec }));
  const reply = routerOver(catalog).route({ ...plainQuestion("api", HERE), decisionId: "d-1", ...question }, 0);
  if (!reply.ok) throw new Error(reply.problem.code);
  return reply.value;
}

test("ROUTE-68: an answer says that one cluster was better than all others", () => {
  expect(answer({ near: {}, far: { at: FAR } }).selection).toEqual({
    by: "score",
    equals: { count: 1, clusters: ["near"], margin_ms: 2 },
    reason: "it has the best score, and no other eligible cluster is within 2 ms of it",
  });
});

test("ROUTE-68: an answer names the clusters that counted as equal, the margin, and what picked one of them", () => {
  const specs = { a: {}, b: {}, far: { at: FAR } };
  const equals = { count: 2, clusters: ["a", "b"] };
  const alike = "2 clusters count as equal, because their scores are within 2 ms of the best (a, b)";
  const spread = answer(specs, { explain: true });
  expect(spread.selection).toEqual({
    by: "spread",
    equals: { ...equals, margin_ms: 2 },
    reason: `${alike}: clients are spread over them by weight and free capacity, and the id of the route picked this one`,
  });
  expect(spread.explain?.candidates.map(({ equal = false }) => equal)).toEqual([true, true, false]);
  expect(answer(specs, { sticky: "ada" }).selection).toMatchObject({
    by: "sticky",
    equals,
    reason: expect.stringContaining("the sticky key always assigns this client to the same one"),
  });
  expect(answer(specs, { strategy: "weighted" }).selection.equals?.margin_ms).toBe(50);
});

test("ROUTE-68: an answer says that another cluster took a client because its own could not", () => {
  const busy = (demand: number): ClusterSpec => ({ service: { capacity: 100, load: 0.9, demand } });
  const lost: ClusterSpec = { ...busy(0.5), record: { state: "critical" } };
  expect(answer({ near: lost, far: { at: FAR, service: { capacity: 100 } } }).selection).toEqual({
    by: "room",
    reason: "its own cluster would be near, which is unhealthy; this is one of the nearest with room for it",
  });
  expect(answer({ near: lost, far: { at: FAR, ...busy(2) } }).selection).toEqual({
    by: "overflow",
    reason:
      "its own cluster would be near, which is unhealthy; apart from last resorts, no cluster has room for it, so the excess is spread over all of them",
  });
});

test("ROUTE-68: the chosen cluster is one of those that the answer calls equal, and all of those are near the best", async () => {
  const cluster = fc.record({
    longitude: fc.integer({ min: 10, max: 16 }),
    demand: fc.constantFrom(0, 0.5, 0.95, 1.5),
    state: fc.constantFrom("passing", "warning", "critical"),
    vouched: fc.boolean(),
  });
  const strategy = fc.constantFrom("best", "nearest", "least_loaded", "weighted");
  await fc.assert(
    fc.property(
      fc.array(cluster, { minLength: 1, maxLength: 12 }),
      strategy,
      fc.boolean(),
      (clusters, by, isSticky) => {
        fc.pre(clusters.some(({ state }) => state !== "critical"));
        const specs = clusters.map(({ longitude, demand, state, vouched }, i): [string, ClusterSpec] => {
          const service = { capacity: 100, load: Math.min(0.95, demand), demand };
          return [
            `c${i}`,
            { at: { latitude: 10, longitude }, vouched, service, record: { state } as ClusterSpec["record"] & object },
          ];
        });
        const question = { strategy: by, sticky: isSticky ? "ada" : null, explain: true } as const;
        const { chosen, selection, explain } = answer(Object.fromEntries(specs), question);
        const equal = explain?.candidates.filter((candidate) => candidate.equal) ?? [];
        expect(equal.length).toBe(selection.equals?.count ?? 0);
        if (!selection.equals) return;
        expect(equal.map(({ cluster_id }) => cluster_id)).toContain(chosen.cluster_id);
        const scores = explain?.candidates.flatMap(({ score }) => score ?? []) ?? [];
        const most = Math.min(...scores) + selection.equals.margin_ms + 0.05;
        for (const { score = Infinity } of equal) expect(score).toBeLessThanOrEqual(most);
      },
    ),
    { numRuns: 300, seed: 1 },
  );
});

test("ROUTE-68: no other cluster is within the stated margin, even if a failed cluster has narrowed the tie", () => {
  const costing = (cost_ms: number): ClusterSpec => ({ record: { metadata: { routing: { cost_ms } } } });
  const specs = { lost: { record: { state: "critical" } }, a: costing(1.5), b: costing(2.5) } as const;
  const { equals } = answer(specs, { sticky: "ada" }).selection;
  expect(equals?.clusters).toEqual(["a"]);
  expect(equals?.margin_ms).toBeLessThan(1);
});
