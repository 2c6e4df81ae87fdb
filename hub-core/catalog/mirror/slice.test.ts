import fc from "fast-check";
import { expect, test } from "vitest";
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import { Random } from "../../base/random.ts";
import { Metrics } from "../../base/telemetry/metrics.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { type RouteQuestion, Router } from "../routing/index.ts";
import { clusterView, hubView, MemoryCatalog } from "../routing/testing/memory-catalog.ts";
import { SliceCopy } from "./slice-copy.ts";
import { SliceSource } from "./slice-source.ts";

const HUB = hubView({ hubId: "hub", at: { latitude: 48, longitude: 2 } });
const LYON = { latitude: 46, longitude: 5 };
const QUESTION: RouteQuestion = {
  service: "api",
  position: { ...LYON, source: "place", place: "Lyon" },
  tags: [],
  version: null,
  namespace: "ours",
  jurisdiction: null,
  exclude: [],
  sticky: null,
  limit: 10,
  maxAgeMs: null,
  explain: false,
  strategy: "best",
  decisionId: "d",
};

function deciding(catalog: CatalogView): () => object | null {
  const router = new Router({
    self: HUB,
    catalog,
    config: { maxGraphCacheSize: 100 },
    metrics: new Metrics(),
    random: new Random(0),
  });
  return () => {
    const reply = router.route(QUESTION, 0);
    return reply.ok ? { ...reply.value, catalog_version: 0 } : null;
  };
}

const change = fc.record({
  kind: fc.constantFrom("put", "put", "put", "remove", "report"),
  n: fc.nat(4),
  name: fc.constantFrom("api", "db"),
  namespace: fc.constantFrom("ours", "theirs"),
  checkRttMs: fc.constantFrom(null, 40, 90),
  load: fc.constantFrom(0, 0.5),
});

test("after any changes, a slice decides like the catalog and names no cluster of another namespace", () => {
  fc.assert(
    fc.property(fc.array(change, { minLength: 25 }), (changes) => {
      const catalog = new MemoryCatalog().putHub(HUB);
      const [source, copy] = [new SliceSource(catalog), new SliceCopy()];
      const [expected, actual] = [deciding(catalog), deciding(copy.mirror)];
      for (const [step, { kind, n, name, load, ...record }] of changes.entries()) {
        const id = `cluster-${n}`;
        const at = { latitude: 50, longitude: 3 * n };
        if (kind === "put") catalog.putCluster(clusterView(id, { at, service: { name, load }, record }));
        else if (kind === "remove") catalog.removeCluster(id);
        else
          catalog.putLatency(`h${step}`, {
            kind: "latency",
            callers: 0,
            from: "Lyon",
            coordinates: LYON,
            to: id,
            rttMs: 30 + step,
            observedAt: 0,
          });
        // The sections of an unrestricted caller share the cache.
        source.sections(["api"], null, NEWEST_VERSION);
        const sections = source.sections(["api"], ["ours"], NEWEST_VERSION);
        copy.apply({ sections, protocol_version: NEWEST_VERSION, changed_at: 0 });
        expect(actual()).toEqual(expected());
        const sent = sections.map(({ items }) => atob(items)).join();
        for (const { record } of catalog.clusters())
          if (record.namespace === "theirs") expect(sent).not.toContain(record.clusterId);
      }
    }),
    { numRuns: 40 },
  );
});

test("a change of load alters only the digest of that service, also at another edge", () => {
  const catalog = new MemoryCatalog()
    .putHub(HUB)
    .putCluster(clusterView("a"))
    .putCluster(clusterView("b", { service: { name: "db" } }));
  const digests = (): string[] =>
    new SliceSource(catalog).sections(["api", "db"], null, NEWEST_VERSION).map(({ digest }) => digest);
  const before = digests();
  catalog.putCluster(clusterView("a", { service: { load: 0.5 } }));
  expect(digests().map((digest, i) => digest === before[i])).toEqual([true, true, true, false, true]);
});
