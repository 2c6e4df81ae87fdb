import * as fc from "fast-check";
import { expect, test } from "vitest";
import { PASSES_IN_WINDOW } from "../../base/checks/window.ts";
import type { Arm } from "../../base/config/hub-config.ts";
import { NO_EXTENSION } from "../../base/wire/catalog.ts";
import { onItsSide } from "../../catalog/routing/index.ts";
import { type ClusterSpec, clusterView, MemoryCatalog } from "../../catalog/routing/testing/memory-catalog.ts";
import { plainQuestion } from "../../catalog/routing/testing/question.ts";
import { routerOver } from "../../catalog/routing/testing/router.ts";
import type { Server } from "./serving.ts";
import { filterOf, filterText, NO_FILTER, restrictionsOf, type VisitorFilter } from "./visitor-filter.ts";
import { groupsOf, takeoversOf, type VisitedState, type VisitorGroup } from "./visitors.ts";

const QUESTION = plainQuestion("api", { latitude: 0, longitude: 0 });
const EU = filterOf({ ...QUESTION, jurisdiction: "EU" });
const FAILS = { state: "critical", cause: "check" } as const;
const IN_WINDOW = {
  state: "maintenance",
  maintenance: { startsAt: 0, endsAt: 10 },
  extension: { ...NO_EXTENSION, allowsLastResort: true, healthInWindow: PASSES_IN_WINDOW },
} as const;

const inEu = (spec: ClusterSpec = {}): ClusterSpec => ({ ...spec, record: { jurisdiction: "eu", ...spec.record } });
const ids = (servers: readonly Server[]): string[] => servers.map(({ id }) => id).sort();

function stateOf(clusters: Record<string, ClusterSpec>, filters: readonly VisitorFilter[]) {
  const catalog = new MemoryCatalog();
  for (const [id, spec] of Object.entries(clusters)) catalog.putCluster(clusterView(id, spec));
  const filtersOf = () => filters.map((filter) => ({ filter, failedAt: 0 }));
  return { catalog, splits: {}, activeOf: () => undefined, sick: [], filtersOf, allowsLastResorts: () => true };
}

const groups = (state: VisitedState): VisitorGroup[] => groupsOf(state, "default", "api");

test("SERVE-1: a filter is the same in any order and letter case, and a sticky key or a strategy is none", () => {
  expect(filterOf({ ...QUESTION, sticky: "tenant-1", strategy: "nearest" } as typeof QUESTION)).toEqual(NO_FILTER);
  const filter = filterOf({ ...QUESTION, jurisdiction: "EU", tags: ["b", "a", "b"], exclude: ["z", "y", "x", "w"] });
  expect(filterText(filter)).toBe("jurisdiction eu and tags a,b and exclude w,x,y,…");
});

test.each<[string, ClusterSpec, Partial<VisitedState>, "able" | "last resort" | "nothing"]>([
  ["passes", {}, {}, "able"],
  ["is a backup", { record: { metadata: { routing: { priority: 1 } } } }, {}, "able"],
  ["fails its check", { record: FAILS }, {}, "last resort"],
  ["is in its window", { record: IN_WINDOW }, {}, "last resort"],
  ["has missed its heartbeats", { record: { ...FAILS, cause: "heartbeat" } }, {}, "nothing"],
  ["has opted out", { record: { ...FAILS, metadata: { routing: { last_resort: false } } } }, {}, "nothing"],
  ["is of a service that has opted out", { record: FAILS }, { allowsLastResorts: () => false }, "nothing"],
  ["is drained", { record: { state: "draining", draining: true } }, {}, "nothing"],
  ["has no capacity", { service: { capacity: 0 } }, {}, "nothing"],
  ["is a standby", {}, { activeOf: () => "us" }, "nothing"],
  [
    "fails its visitors",
    { record: { endpoints: [{ url: "https://fra", weight: 1 }] } },
    { sick: [{ clusterId: "fra", service: "api", url: "https://fra" }] },
    "nothing",
  ],
])("SERVE-1: to its visitors, the only copy in the EU that %s", (_, spec, more, expected) => {
  const [, eu] = groups({ ...stateOf({ fra: inEu(spec), us: {} }, [EU]), ...more });
  expect([eu?.text, ids(eu?.able ?? []), ids(eu?.lastResorts ?? [])]).toEqual([
    "jurisdiction eu",
    expected === "able" ? ["fra"] : [],
    expected === "last resort" ? ["fra"] : [],
  ]);
});

test("SERVE-1: a copy that no filter allows takes over only if there are visitors without a filter", () => {
  const clusters = { fra: inEu(), ams: inEu({ record: FAILS }), us: {} };
  expect(ids(takeoversOf(groups(stateOf(clusters, [EU])), "fra"))).toEqual(["ams", "fra"]);
  for (const filters of [[], [EU, NO_FILTER]])
    expect(ids(takeoversOf(groups(stateOf(clusters, filters)), "fra"))).toEqual(["ams", "fra", "us"]);
});

test("SERVE-1: filters that allow the same copies are one group, unless they allow none", () => {
  const filters = [EU, ...["gold", "left", "gone"].map((tag) => filterOf({ ...QUESTION, tags: [tag] }))];
  const found = groups(stateOf({ fra: inEu({ service: { tags: ["gold"] } }), us: {} }, filters));
  expect(found.map(({ text }) => text)).toEqual(["", "jurisdiction eu", "tags left", "tags gone"]);
});

test("SERVE-1: the able copies and the last resorts are those at which the router lets a visit arrive", async () => {
  const anyCluster = fc.record({
    state: fc.constantFrom({}, {}, FAILS, IN_WINDOW, { state: "draining", draining: true } as const),
    jurisdiction: fc.constantFrom("eu", null),
    version: fc.constantFrom("1.0.0", "2.0.0"),
    tags: fc.subarray(["gold"]),
  });
  const anyFilter = fc.record({
    jurisdiction: fc.constantFrom("eu", null),
    version: fc.constantFrom(null, "2"),
    tags: fc.subarray(["gold"]),
    exclude: fc.subarray(["c0"]),
  });
  const anyArms = fc.constantFrom<Arm[]>(
    [],
    [{ version: "2.0.0", tags: [], share: 0.5, canary: "running" }],
    [{ version: "2.0.0", tags: [], share: 0, canary: "stopped" }],
  );
  await fc.assert(
    fc.property(fc.array(anyCluster, { minLength: 1, maxLength: 4 }), anyFilter, anyArms, (clusters, asked, arms) => {
      const specs = clusters.map(({ state, jurisdiction, ...service }, i) => [
        `c${i}`,
        { service, record: { ...state, jurisdiction } },
      ]);
      const filter = filterOf(asked);
      const state = { ...stateOf(Object.fromEntries(specs), [filter]), splits: arms.length > 0 ? { api: arms } : {} };
      const router = routerOver(state.catalog);
      const { able, lastResorts } = groups(state).at(-1) as VisitorGroup;
      // A visit excludes each cluster that it has tried.
      const reached: string[] = [];
      for (;;) {
        const question = { ...QUESTION, ...restrictionsOf(filter), decisionId: "d", orLastResorts: true };
        const reply = router.route(
          onItsSide({ ...question, exclude: [...asked.exclude, ...reached] }, state.splits),
          5,
        );
        if (!reply.ok) break;
        reached.push(reply.value.chosen.cluster_id);
      }
      expect(reached.slice(0, able.length).sort()).toEqual(ids(able));
      expect(reached.slice(able.length).sort()).toEqual(ids(lastResorts));
    }),
    { numRuns: 1_000 },
  );
});
