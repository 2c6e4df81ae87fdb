import { describe, expect, test } from "vitest";
import type { Arm } from "../../base/config/hub-config.ts";
import { NO_EXTENSION } from "../../base/wire/catalog.ts";
import type { RouteQuestion } from "./question.ts";
import { onItsSide } from "./splits.ts";
import { type ClusterSpec, clusterView, MemoryCatalog } from "./testing/memory-catalog.ts";
import { plainQuestion } from "./testing/question.ts";
import { routerOver } from "./testing/router.ts";

const FAILS = { state: "critical", cause: "check" } as const;
const WINDOW = { maintenance: { startsAt: 0, endsAt: 10 } };
const VISIT = { orLastResorts: true };
const SITE = { lastResorts: "open" } as const;
const failing = (spec: ClusterSpec = {}): ClusterSpec => ({ ...spec, record: { ...FAILS, ...spec.record } });
const optsOut = (last_resort: false | Record<string, boolean>) => ({ metadata: { routing: { last_resort } } });

function routerOf(clusters: Record<string, ClusterSpec>) {
  const catalog = new MemoryCatalog();
  for (const [id, spec] of Object.entries(clusters)) catalog.putCluster(clusterView(id, spec));
  const router = routerOver(catalog);
  const route = (asked: Partial<RouteQuestion>, arms?: Arm[]) => {
    const question = { ...plainQuestion("api", { latitude: 0, longitude: 0 }), decisionId: "d", ...asked };
    return router.route(onItsSide(question, arms ? { api: arms } : {}), 5);
  };
  const named = (asked: Partial<RouteQuestion>, arms?: Arm[]): string => {
    const reply = route(asked, arms);
    return reply.ok ? [reply.value.chosen, ...reply.value.alternatives].map((each) => each.cluster_id).join("") : "";
  };
  return { route, named };
}

describe("ROUTE-96: last resorts", () => {
  test.each<[string, ClusterSpec, boolean, boolean]>([
    ["fails its check", {}, true, true],
    ["fails its probes", { record: { cause: "probe" } }, true, true],
    ["has missed its heartbeats", { record: { cause: "heartbeat" } }, false, true],
    ["awaits its agent", { record: { cause: "agent" } }, false, true],
    ["also reports the service as unhealthy", { service: { healthy: false } }, false, true],
    ["is full", { service: { capacity: 10, load: 1 } }, false, true],
    ["has no capacity", { service: { capacity: 0 } }, false, false],
    ["is drained", { record: { state: "draining", draining: true } }, false, false],
    ["has a window that its hub has not reported yet", { record: WINDOW }, false, false],
    ["has opted out", { record: optsOut(false) }, false, false],
    ["has opted out for this service", { record: optsOut({ api: false }) }, false, false],
    ["has opted out for another service", { record: optsOut({ mail: false }) }, true, true],
    ["is in another namespace", { record: { namespace: "other" } }, false, false],
  ])("a cluster that %s", (_, spec, forVisit, forSite) => {
    const { named } = routerOf({ a: failing(spec) });
    expect([named(VISIT), named(SITE), named({})].map(Boolean)).toEqual([forVisit, forSite, false]);
  });

  test("an answer with last resorts holds the refusal that a route gets, and a healthy cluster has none beside it", () => {
    const { route } = routerOf({ a: failing() });
    const visit = route(VISIT);
    const plain = route({});
    expect(visit.ok && visit.value.refusal).toEqual(plain.ok || plain.problem);
    expect(routerOf({ a: failing(), b: { at: { latitude: 50, longitude: 100 } } }).named(VISIT)).toBe("b");
  });

  test.each<Partial<RouteQuestion>>([{ jurisdiction: "eu" }, { version: "2" }, { tags: ["gpu"] }, { exclude: ["a"] }])(
    "the filter %j holds",
    (filter) => {
      const b = failing({ service: { version: "2.0.0", tags: ["gpu"] }, record: { jurisdiction: "eu" } });
      expect(routerOf({ a: failing(), b }).named({ ...VISIT, ...filter })).toBe("b");
      expect(routerOf({ a: failing() }).named({ ...VISIT, ...filter })).toBe("");
    },
  );

  test("a visit never gets a stopped version, even if it asks for it", () => {
    const arms: Arm[] = [{ version: "2.0.0", tags: [], share: 0, canary: "stopped" }];
    const b = failing({ service: { version: "2.0.0" } });
    expect(routerOf({ a: failing(), b }).named(VISIT, arms)).toBe("a");
    for (const version of [null, "2"]) expect(routerOf({ b }).named({ ...VISIT, version }, arms)).toBe("");
  });

  test("only a site tries the active cluster of a single_active service, and nobody a standby", () => {
    const { named } = routerOf({ a: failing(), b: failing() });
    expect([VISIT, SITE].map((kind) => named({ ...kind, active: "b" }))).toEqual(["", "b"]);
  });

  test("sticky visitors and the sides of a split keep their clusters when all checks fail", () => {
    const arms: Arm[] = [{ version: "2.0.0", tags: [], share: 0.2 }];
    const c = { service: { version: "2.0.0" } };
    const before = routerOf({ a: {}, b: {}, c });
    const after = routerOf({ a: failing(), b: failing(), c: failing(c) });
    const asked = Array.from({ length: 50 }, (_, i) => ({ ...VISIT, sticky: `visitor-${i}`, part: 200 * i, limit: 1 }));
    const usual = asked.map((each) => before.named(each, arms));
    expect(new Set(usual).size).toBe(3);
    expect(asked.map((each) => after.named(each, arms))).toEqual(usual);
  });
});

test("ROUTE-9: a visit gets the cluster in a window if no other fits its filter, and a route does not", () => {
  const eu = { jurisdiction: "eu" };
  const a = { record: { ...eu, ...WINDOW, extension: { ...NO_EXTENSION, allowsLastResort: true } } };
  const { named } = routerOf({ a, b: failing({ record: eu }), c: {} });
  expect([named(eu), named({ ...VISIT, ...eu }), named(eu), named(VISIT)]).toEqual(["", "a", "", "c"]);
  expect(named({ ...VISIT, exclude: ["b", "c"] })).toBe("");
  expect(routerOf({ a, b: { record: eu } }).named({ ...VISIT, ...eu })).toBe("b");
  const absolute = { record: { ...a.record, extension: { ...NO_EXTENSION, allowsLastResort: false } } };
  expect(routerOf({ a: absolute, c: {} }).named({ ...VISIT, ...eu })).toBe("");
});
