import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Metrics } from "../../base/telemetry/metrics.ts";
import { breadthOf } from "./decide.ts";
import { type RouteQuestion, STRATEGIES } from "./question.ts";
import { RoutingTables } from "./routing-tables.ts";
import { tieCutoff } from "./score.ts";
import { scoreAt } from "./shortlist.ts";
import { clusterView, MemoryCatalog } from "./testing/memory-catalog.ts";
import { plainQuestion } from "./testing/question.ts";

const QUESTION: RouteQuestion = { ...plainQuestion("api", { latitude: 0, longitude: 0 }), decisionId: "d" };

test("ROUTE-18: a ranking is what sorting all that no rule removed would give, ties at the very edge included", async () => {
  const costs = fc.array(
    fc.record({ cost: fc.oneof(fc.constantFrom(0, 1, 2, 3, 30, 50, 51), fc.nat(1_000)), down: fc.boolean() }),
    {
      minLength: 1,
      maxLength: 200,
      size: "max",
    },
  );
  await fc.assert(
    fc.property(costs, fc.constantFrom(...STRATEGIES), (clusters, strategy) => {
      const catalog = new MemoryCatalog();
      clusters.forEach(({ cost, down }, i) => {
        const record = { metadata: { routing: { cost_ms: cost } }, state: down ? "critical" : "passing" } as const;
        catalog.putCluster(clusterView(`c-${String(i).padStart(3, "0")}`, { record }));
      });
      const basis = new RoutingTables(catalog, 10, new Metrics()).basis({ ...QUESTION, strategy }, 0);
      if (!basis) throw new Error("somebody offers the service");
      const score = (row: number): number => scoreAt(basis.table, basis.latency, strategy, row);
      const left = clusters.flatMap(({ down }, row) => (down ? [] : [row]));
      const sorted = [...left].sort((a, b) => score(a) - score(b) || a - b);
      const levels: number[][] = [];
      while (sorted.length > 0 && levels.flat().length < breadthOf(QUESTION.limit)) {
        const cutoff = tieCutoff(score(sorted[0] as number), strategy);
        const count = sorted.filter((row) => score(row) <= cutoff).length;
        levels.push(sorted.splice(0, count).sort((a, b) => a - b));
      }
      expect(basis.ranking.levels).toEqual(levels);
    }),
  );
});
