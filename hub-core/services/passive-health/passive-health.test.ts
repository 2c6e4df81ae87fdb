import { expect, test } from "vitest";
import { hash32 } from "../../base/random.ts";
import { clusterView, MemoryCatalog } from "../../catalog/routing/testing/memory-catalog.ts";
import { Judge } from "./judge.test-helper.ts";

function site(everyMs: number, patienceMs = 12_000) {
  const judge = new Judge();
  let id = 0;
  const play = (rounds: number, results: Record<string, "served" | "failed" | "unanswered">): void => {
    for (let round = 0; round < rounds; round++)
      for (const [cluster, result] of Object.entries(results)) {
        const at = ++id * everyMs;
        const name = { namespace: "default", service: "web", cluster, endpoint: hash32(`https://${cluster}.example`) };
        const request = { id, at, visitor: id, page: id, kind: 1, isDocument: true, isRepeat: false };
        judge.report([{ ...name, ...request, result, ms: result === "unanswered" ? patienceMs : 5 }], at);
      }
  };
  return { judge, play };
}

test("PASSIVE-5: pages that all hang are reported at one request a minute for each endpoint", () => {
  const { judge, play } = site(30_000);
  play(3, { a: "served", b: "served" });
  play(4, { a: "unanswered", b: "unanswered" });
  expect(judge.health.sick).toMatchObject([{ isEjected: false }, { isEjected: false }]);
});

test("PASSIVE-5: the first endpoint to recover from a shared outage gets no other one ejected", () => {
  const { judge, play } = site(1_000);
  play(5, { a: "served", b: "served" });
  play(1, { b: "failed" });
  play(20, { a: "served" });
  play(20, { a: "failed", b: "failed" });
  play(1, { a: "served", b: "failed" });
  play(5, { a: "served" });
  play(6, { b: "served" });
  expect(new Set(judge.published.flat().map(({ state }) => state))).toEqual(new Set(["failing", "well"]));
});

test.each([
  [10, 1],
  [4, 0],
])("PASSIVE-2: if responses take 5 ms, callers who leave after %i ms eject %i endpoints", (patienceMs, ejected) => {
  const { judge, play } = site(1_000, patienceMs);
  play(5, { a: "served", b: "served" });
  play(20, { a: "unanswered", b: "served" });
  expect(judge.health.sick.filter(({ isEjected }) => isEjected)).toHaveLength(ejected);
});

test("PASSIVE-6: an ejection ends after 30 minutes without a trial", () => {
  const { judge, play } = site(10_000);
  play(12, { a: "failed", b: "served" });
  play(170, { b: "served" });
  play(1, { a: "failed" });
  play(170, { b: "served" });
  expect(judge.health.sick).toMatchObject([{ isEjected: true }]);
  play(20, { b: "served" });
  expect(judge.health.sick).toEqual([]);
});

test("a failing endpoint is ejected although more endpoints have visitors than a hub can watch", () => {
  const catalog = new MemoryCatalog();
  const ids = Array.from({ length: 700 }, (_, i) => `c${i}`);
  const url = "https://web.example";
  for (const id of ids)
    catalog.putCluster(clusterView(id, { service: { name: "web" }, record: { endpoints: [{ url, weight: 1 }] } }));
  const judge = new Judge(catalog);
  for (let id = 1; id <= 15; id++) {
    const request = { id, at: id * 1_000, visitor: id, page: id, kind: 1, isDocument: true, isRepeat: false, ms: 5 };
    const sample = { ...request, namespace: "default", service: "web", endpoint: hash32(url) };
    for (let from = 0; from < ids.length; from += 100)
      judge.report(
        ids
          .slice(from, from + 100)
          .map((cluster) => ({ ...sample, cluster, result: cluster === "c0" ? "failed" : "served" })),
        request.at,
      );
  }
  expect(judge.health.sick).toMatchObject([{ clusterId: "c0", isEjected: true }]);
});
