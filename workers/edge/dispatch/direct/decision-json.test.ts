import * as fc from "fast-check";
import { expect, test } from "vitest";
import { onItsSide } from "../../../../hub-core/catalog/routing/index.ts";
import { clusterView, hubView, MemoryCatalog } from "../../../../hub-core/catalog/routing/testing/memory-catalog.ts";
import { plainQuestion } from "../../../../hub-core/catalog/routing/testing/question.ts";
import { routerOver } from "../../../../hub-core/catalog/routing/testing/router.ts";
import { decisionJson } from "./decision-json.ts";

const HERE = { latitude: 10, longitude: 10 };
const SPLITS = { api: [{ version: "^2", tags: [], share: 0.5 }] };

const cluster = fc.record({
  longitude: fc.constantFrom(10, 10.5, 20, 40),
  demand: fc.constantFrom(0, 0.5, 1.8),
  version: fc.constantFrom("1.0.0", "2.0.0"),
  endpoints: fc.constantFrom(1, 1, 1, 1, 2),
});
const asked = fc.record({
  position: fc.constantFrom(10, 10.001, 40).map((longitude) => ({ ...HERE, longitude, source: "query" as const })),
  limit: fc.constantFrom(1, 3, 20),
  sticky: fc.constantFrom(null, null, "ada", "bob"),
  strategy: fc.constantFrom("best" as const, "nearest" as const),
  exclude: fc.constantFrom([], [], ["c0"]),
  explain: fc.boolean(),
});

test("a decision with shared parts has the same JSON as one that a fresh router makes", async () => {
  const seen = new Set<string>();
  const clusters = fc.array(cluster, { minLength: 3, maxLength: 5 });
  const questions = fc.array(asked, { minLength: 30, maxLength: 30 });
  await fc.assert(
    fc.property(clusters, questions, fc.boolean(), (clusters, questions, isSplit) => {
      const catalog = new MemoryCatalog().putHub(hubView({ hubId: "hub", at: HERE }));
      for (const [i, { longitude, demand, version, endpoints: length }] of clusters.entries()) {
        const endpoints = Array.from({ length }, (_, n) => ({ url: `https://c${i}.example/"${n}`, weight: 1 }));
        const service = { capacity: 100, load: Math.min(0.95, demand), demand, version };
        catalog.putCluster(clusterView(`c${i}`, { at: { ...HERE, longitude }, service, record: { endpoints } }));
      }
      const used = routerOver(catalog);
      const chosenBefore = new Set<object>();
      for (const [i, one] of questions.entries()) {
        const plain = { ...plainQuestion("api", HERE), ...one, decisionId: `d-${i}` };
        const question = onItsSide(plain, isSplit ? SPLITS : {});
        const reply = used.route(question, 0);
        const fresh = routerOver(catalog).route(question, 0);
        if (!reply.ok || !fresh.ok) throw new Error("no cluster was eligible");
        expect(decisionJson({ ...reply.value, synced: true })).toBe(JSON.stringify({ ...fresh.value, synced: true }));
        if (chosenBefore.has(reply.value.chosen)) for (const field of Object.keys(reply.value)) seen.add(field);
        chosenBefore.add(reply.value.chosen);
      }
    }),
    { numRuns: 40 },
  );
  expect([...seen]).toEqual(expect.arrayContaining(["spilled", "split", "explain"]));
});
