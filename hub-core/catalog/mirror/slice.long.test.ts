import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import { Random } from "../../base/random.ts";
import { Metrics } from "../../base/telemetry/metrics.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { type RouteQuestion, Router } from "../routing/index.ts";
import { clusterView, hubView, MemoryCatalog } from "../routing/testing/memory-catalog.ts";
import { clusterItem, encodeItems } from "./items.ts";
import { SliceCopy } from "./slice-copy.ts";
import { SliceSource } from "./slice-source.ts";
import { holdingOf, type SliceContent } from "./slice-updates.ts";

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

test("after any changes, a slice decides like the catalog and names no cluster of another namespace", async () => {
  await fc.assert(
    fc.property(fc.array(change, { minLength: 25 }), (changes) => {
      const catalog = new MemoryCatalog().putHub(HUB);
      const source = new SliceSource(catalog);
      const copy = new SliceCopy();
      const expected = deciding(catalog);
      const actual = deciding(copy.mirror);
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

/** Updates the copy as a caller does, and returns the answers. */
function follow(
  copy: SliceCopy,
  source: SliceSource,
  services: readonly string[] = ["api", "db"],
  isOlder = false,
): SliceContent[] {
  const protocol_version = isOlder ? NEWEST_VERSION - 1 : NEWEST_VERSION;
  const answers: SliceContent[] = [];
  let answer: SliceContent | undefined;
  do {
    const { digests, sketch } = holdingOf(copy.held, answer);
    answer = source.update(services, ["ours"], protocol_version, isOlder ? { digests } : { digests, sketch });
    answers.push(answer);
  } while (answer.sketch_too_small);
  copy.apply({ ...answer, protocol_version, changed_at: 0 });
  return answers;
}

function contentOf({ mirror }: SliceCopy): string[] {
  return [...mirror.hubs(), ...mirror.clusters(), ...mirror.latencies()].map((one) => JSON.stringify(one)).sort();
}

function offering(n: number, names: readonly string[], load = 0, namespace = "ours"): ReturnType<typeof clusterView> {
  const { record, ...view } = clusterView(`cluster-${n}`, { record: { namespace, load } });
  return {
    ...view,
    record: { ...record, services: record.services.flatMap((one) => names.map((name) => ({ ...one, name }))) },
  };
}

function catalogOf(clusters: number): MemoryCatalog {
  const catalog = new MemoryCatalog().putHub(HUB);
  for (let n = 0; n < clusters; n++) catalog.putCluster(offering(n, ["api", "db"]));
  return catalog;
}

test("a copy that follows updates from any edges equals a fresh copy", async () => {
  const names = fc.subarray(["api", "db", "mail"], { minLength: 1 });
  const step = fc.record({
    kind: fc.constantFrom("put", "put", "remove", "hub", "report", "store"),
    first: fc.nat(60),
    count: fc.constantFrom(1, 1, 3, 40, 70),
    offered: names,
    load: fc.constantFrom(0, 0.25, 0.5),
    namespace: fc.constantFrom("ours", "ours", "theirs"),
    edge: fc.constantFrom("same", "same", "same", "new", "behind", "older"),
    asked: fc.oneof(fc.constant(["api", "db"]), names),
  });
  const kinds = new Set<string>();
  await fc.assert(
    fc.property(fc.array(step, { minLength: 25, maxLength: 25 }), (steps) => {
      const catalog = catalogOf(50);
      const behind = catalogOf(50);
      const source = new SliceSource(catalog);
      let copy = new SliceCopy();
      for (const [at, { kind, first, count, offered, load, namespace, edge, asked }] of steps.entries()) {
        for (let n = first; n < first + count; n++)
          if (kind === "put") catalog.putCluster(offering(n, offered, load, namespace));
          else if (kind === "remove") catalog.removeCluster(`cluster-${n}`);
        if (kind === "hub") catalog.putHub(hubView({ hubId: `h${count}`, at: LYON, state: load ? "alive" : "failed" }));
        const trip = { from: "Lyon", coordinates: LYON, to: `cluster-${first}`, rttMs: 30, observedAt: 0 };
        if (kind === "report") catalog.putLatency(`h${at}`, { kind: "latency", callers: 0, ...trip });
        if (kind === "store" && copy.held) {
          const stored = JSON.stringify(copy.held);
          copy = new SliceCopy();
          copy.apply(JSON.parse(stored));
        }
        const another = (): SliceSource => new SliceSource(edge === "behind" ? behind : catalog);
        for (const answer of follow(copy, edge === "same" ? source : another(), asked, edge === "older"))
          kinds.add(answer.difference ? "difference" : answer.sketch_too_small ? "too small" : "sections");
        const fresh = new SliceCopy();
        follow(fresh, another(), asked, edge === "older");
        expect(contentOf(copy)).toEqual(contentOf(fresh));
      }
    }),
    { numRuns: 10 },
  );
  expect(kinds.size).toBe(3);
});

test("an edge that has never seen the caller's copy sends one change in less than twice the record", () => {
  const catalog = catalogOf(300);
  const copy = new SliceCopy();
  const endpoints = [{ url: `https://a.example/${"a".repeat(500)}`, weight: 1 }];
  const { record, ...view } = offering(300, ["api", "db"]);
  const put = (more: object) => () => catalog.putCluster({ ...view, record: { ...record, endpoints, ...more } });
  const bytes = encodeItems([clusterItem({ ...view, record: { ...record, endpoints } })], NEWEST_VERSION).length;
  follow(copy, new SliceSource(catalog));
  const { networkVersion } = copy.mirror;
  for (const change of [
    put({}),
    put({ load: 0.5 }),
    put({ state: "critical" }),
    () => catalog.removeCluster("cluster-300"),
  ]) {
    change();
    // Another hub has seen this one come alive at another time.
    catalog.since.set(HUB.hubId, catalog.version);
    const { version } = copy.mirror;
    expect(JSON.stringify(follow(copy, new SliceSource(catalog))).length).toBeLessThan(2 * bytes);
    expect(copy.mirror.changedSince(version)).toEqual(["cluster-300"]);
  }
  expect(copy.mirror.networkVersion).toBe(networkVersion);
});

test("a burst takes a second request, and further ones take one", () => {
  const catalog = catalogOf(300);
  const copy = new SliceCopy();
  const source = new SliceSource(catalog);
  follow(copy, source);
  const removals = [1, 2, 3, 4, 5, 6, 7].map((tenths) => {
    for (let n = 0; n < 60; n++) catalog.putCluster(offering(n, ["api", "db"], tenths / 10));
    return follow(copy, source).map(({ difference }) => difference?.removed.length);
  });
  expect(removals).toEqual([[undefined, 60], ...Array(6).fill([60])]);
});

test("a sketch that is malformed or contradicts its digest gets whole sections", () => {
  const source = new SliceSource(catalogOf(3));
  const copy = new SliceCopy();
  const [whole] = follow(copy, source);
  for (const table of ["", "AAAA", btoa("x".repeat(256)), holdingOf(copy.held).sketch?.table ?? ""])
    expect(
      source.update(["api", "db"], ["ours"], NEWEST_VERSION, { digests: [], sketch: { digest: "4.a", table } }),
    ).toEqual(whole);
});
