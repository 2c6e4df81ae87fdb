import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { fibreRttMs, greatCircleKm } from "../../base/network/great-circle.ts";
import type { Coordinates } from "../../base/types.ts";
import type { LatencyRecord } from "../../base/wire/catalog.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { SliceCopy, SliceSource } from "../mirror/index.ts";
import { hubRecord } from "../registry/records/records.test-helper.ts";
import { arcKm, unitVector } from "../view/great-circle.ts";
import { EVIDENCE_MS, type MeasuredPath, ownPaths } from "./evidence.ts";
import { REPORT_FRESH_MS } from "./latency-model.ts";
import type { RouteQuestion } from "./question.ts";
import type { Router } from "./router.ts";
import { clusterView, hubView, MemoryCatalog } from "./testing/memory-catalog.ts";
import { plainQuestion } from "./testing/question.ts";
import { routerOver } from "./testing/router.ts";

const AT = {
  dublin: { latitude: 53.35, longitude: -6.25 },
  london: { latitude: 51.5, longitude: -0.1 },
  reading: { latitude: 51.45, longitude: -0.95 },
  frankfurt: { latitude: 50.1, longitude: 8.7 },
  virginia: { latitude: 39, longitude: -77.5 },
  singapore: { latitude: 1.35, longitude: 103.8 },
  miami: { latitude: 25.75, longitude: -80.2 },
  saoPaulo: { latitude: -23.55, longitude: -46.65 },
};
type Name = keyof typeof AT;

const places = fc.record({
  latitude: fc.double({ min: -90, max: 90, noNaN: true }),
  longitude: fc.double({ min: -180, max: 180, noNaN: true }),
});

function catalogOf(...names: Name[]): MemoryCatalog {
  const catalog = new MemoryCatalog();
  for (const name of names) catalog.putCluster(clusterView(name, { at: AT[name] }));
  return catalog;
}

function explained(router: Router, from: Coordinates, more: Partial<RouteQuestion> = {}, now = 0) {
  const reply = router.route({ ...plainQuestion("api", from), explain: true, ...more }, now, 0);
  if (!reply.ok) throw new Error(reply.problem.detail);
  const eligible = reply.value.explain?.candidates.filter(({ eligible }) => eligible) ?? [];
  return {
    chosen: reply.value.chosen,
    ms: Object.fromEntries(eligible.map(({ cluster_id, terms }) => [cluster_id, terms?.latency as number])),
    evidence: Object.fromEntries(eligible.map(({ cluster_id, evidence }) => [cluster_id, evidence])),
  };
}

const seen = (catalog: MemoryCatalog, from: Coordinates, more: Partial<RouteQuestion> = {}, now = 0) =>
  explained(routerOver(catalog), from, more, now);

function report(from: Name, to: string, rttMs: number, more: Partial<LatencyRecord> = {}): LatencyRecord {
  return { kind: "latency", from, coordinates: AT[from], to, rttMs, observedAt: 0, callers: 0, ...more };
}

function own(from: Name, times: Record<string, number>, kind: MeasuredPath["kind"] = "connection") {
  const paths = Object.entries(times).map(([to, rttMs]) => ({ to, kind, rttMs, observedAt: 7_000 }));
  return { own: ownPaths(AT[from], paths) };
}

/** Adds two hubs of different regions, and the times that each has for their link. */
function linked(catalog: MemoryCatalog, a: Name, b: Name, there: number, back = there, suffix = ""): MemoryCatalog {
  const one = `hub-${a}${suffix}`;
  const other = `hub-${b}${suffix}`;
  return catalog
    .putHub(hubView({ hubId: one, at: AT[a], region: a }))
    .putHub(hubView({ hubId: other, at: AT[b], region: b }))
    .putLinks(one, [{ peer: other, rttMs: there, loss: 0, utilisation: 0 }])
    .putLinks(other, [{ peer: one, rttMs: back, loss: 0, utilisation: 0 }]);
}

describe("the map", () => {
  test("LAT-1: distances from unit vectors are the haversine's", async () => {
    await fc.assert(
      fc.property(places, places, (a, b) => {
        // Near the antipode both forms lose digits: asin is steep there.
        expect(Math.abs(arcKm(unitVector(a), unitVector(b)) - greatCircleKm(a, b))).toBeLessThan(0.5);
      }),
    );
  });

  test("LAT-2: no expected time is faster than light, whatever was measured", async () => {
    const time = fc.double({ min: 0.1, max: 400, noNaN: true });
    await fc.assert(
      fc.property(places, places, fc.tuple(time, time, time, time), (from, at, [checkRttMs, told, mine, link]) => {
        const catalog = new MemoryCatalog()
          .putHub(hubView({ hubId: "hub", at: from, region: "a" }))
          .putHub(hubView({ hubId: "far", at, region: "b" }))
          .putLinks("hub", [{ peer: "far", rttMs: link, loss: 0, utilisation: 0 }])
          .putLinks("far", [{ peer: "hub", rttMs: link, loss: 0, utilisation: 0 }])
          .putCluster(clusterView("c", { at, record: { checkRttMs } }))
          .putLatency("hub", report("dublin", "c", told, { coordinates: from }));
        const measured = { own: ownPaths(from, [{ to: "c", kind: "connection", rttMs: mine, observedAt: 0 }]) };
        // Cells are some km wide.
        expect(seen(catalog, from, measured).ms.c).toBeGreaterThanOrEqual(fibreRttMs(from, at) - 0.1);
      }),
    );
  });
});

describe("upper bounds", () => {
  const checked = (checkRttMs: number): MemoryCatalog =>
    catalogOf("london")
      .putHub(hubView({ hubId: "hub", at: AT.dublin }))
      .putCluster(clusterView("virginia", { at: AT.virginia, record: { checkRttMs, updatedAt: 5_000 } }));
  const byMap = seen(catalogOf("london", "virginia"), AT.dublin).ms;

  test("LAT-3: a slow health page or a slow response changes nothing", () => {
    expect(seen(checked(250), AT.dublin).ms).toEqual(byMap);
    expect(seen(checked(250), AT.dublin, own("dublin", { london: 250 }, "response")).ms).toEqual(byMap);
  });

  test("LAT-3: a check well below the map counts for its own cluster, at its hub's place, while that hub lives", () => {
    const catalog = checked(55);
    expect(seen(catalog, AT.dublin).ms).toEqual({ ...byMap, virginia: 55 });
    expect(seen(catalog, AT.dublin).evidence).toEqual({
      london: undefined,
      virginia: { kind: "check", source: "hub", to: "virginia", rtt_ms: 55, observed_at: "1970-01-01T00:00:05.000Z" },
    });
    expect(seen(catalog, AT.london).evidence.virginia).toBeUndefined();
    catalog.putHub(hubView({ hubId: "hub", at: AT.dublin, state: "failed" }));
    expect(seen(catalog, AT.dublin).ms).toEqual(byMap);
  });
});

describe("isolation", () => {
  test("LAT-4: nothing about another service or namespace changes a service's times", async () => {
    const foreign = fc.record({
      at: fc.constantFrom(...Object.values(AT)),
      isSameName: fc.boolean(),
      checkRttMs: fc.integer({ min: 1, max: 500 }),
      rttMs: fc.integer({ min: 1, max: 500 }),
      callers: fc.constantFrom(0, 3),
    });
    const ours = () => catalogOf("london", "frankfurt", "virginia").putHub(hubView({ hubId: "hub", at: AT.dublin }));
    const before = seen(ours(), AT.dublin).ms;
    await fc.assert(
      fc.property(fc.array(foreign, { minLength: 1 }), (others) => {
        const catalog = ours();
        for (const [i, { at, isSameName, checkRttMs, rttMs, callers }] of others.entries()) {
          const differs = isSameName ? { record: { checkRttMs, namespace: "finance" } } : { service: { name: "db" } };
          catalog.putCluster(clusterView(`other-${i}`, { at, record: { checkRttMs }, ...differs }));
          catalog.putLatency("hub", report("dublin", `other-${i}`, rttMs, { callers }));
        }
        expect(seen(catalog, AT.dublin).ms).toEqual(before);
      }),
    );
  });

  test("LAT-4: a caller's own times change only its own answer, also in a router that has cached them", () => {
    const router = routerOver(catalogOf("london", "frankfurt"));
    const slow = own("dublin", { london: 120, frankfurt: 24 });
    const chosen = [slow, {}, slow].map((more) => explained(router, AT.dublin, more).chosen.cluster_id);
    expect(chosen).toEqual(["frankfurt", "london", "frankfurt"]);
  });
});

describe("links between hubs", () => {
  const slow = (there = 320, back = there) =>
    linked(catalogOf("virginia", "singapore"), "dublin", "virginia", there, back);
  const byMap = seen(catalogOf("virginia", "singapore"), AT.london).ms;

  test("LAT-6: a link that both ends find slow counts near its ends, and an ordinary one does not count", () => {
    expect(seen(slow(), AT.london).chosen.cluster_id).toBe("singapore");
    expect(seen(slow(), AT.london).evidence.virginia).toMatchObject({
      kind: "link",
      source: "hub-dublin",
      rtt_ms: 320,
    });
    expect(seen(slow(), AT.frankfurt).evidence.virginia).toBeUndefined();
    for (const catalog of [slow(95), slow(60), slow(320, 75)]) expect(seen(catalog, AT.london).ms).toEqual(byMap);
  });

  test("LAT-6: a link whose pings may open connections is never slow", () => {
    const catalog = slow().putLinks(
      "hub-dublin",
      [{ peer: "hub-virginia", rttMs: 320, loss: 0, utilisation: 0 }],
      true,
    );
    expect(seen(catalog, AT.london).ms).toEqual(byMap);
  });

  test("LAT-6: a slow link does not count beside an ordinary one between the same places", () => {
    expect(seen(linked(slow(), "dublin", "virginia", 75, 75, "-2"), AT.london).ms).toEqual(byMap);
  });

  test.each(["dublin", "virginia"] as const)("LAT-10: a slow link ends with its hub in %s", (name) => {
    const catalog = slow().putHub(hubView({ hubId: `hub-${name}`, at: AT[name], region: name, state: "failed" }));
    expect(seen(catalog, AT.london).ms).toEqual(byMap);
  });

  test("LAT-10: in a catalog that gets no updates, only reports outlast two minutes", () => {
    const catalog = slow()
      .putCluster(clusterView("frankfurt", { at: AT.frankfurt }))
      .putLatency("h", report("london", "singapore", 200, { callers: 2 }))
      .putLatency("h", report("london", "frankfurt", 40));
    const router = routerOver(catalog);
    const kinds = (now: number) =>
      Object.values(explained(router, AT.london, {}, now).evidence).map((evidence) => evidence?.kind);
    expect(kinds(EVIDENCE_MS)).toEqual(["report", "callers", "link"]);
    expect(kinds(120_000)).toEqual(["report", undefined, undefined]);
  });

  test("LAT-5: a hub's link counts for the data centre in which it runs, also in a slice", () => {
    const catalog = linked(catalogOf("dublin"), "saoPaulo", "dublin", 400);
    const record = hubRecord({ coordinates: AT.saoPaulo, dataCentre: { code: "MIA", coordinates: AT.miami } });
    catalog.putHub({ ...hubView({ hubId: "hub-saoPaulo", at: AT.saoPaulo, region: "sa" }), record });
    const copy = new SliceCopy();
    const sections = new SliceSource(catalog).sections(["api"], null, NEWEST_VERSION);
    copy.apply({ sections, protocol_version: NEWEST_VERSION, changed_at: 0 });
    for (const router of [routerOver(catalog), routerOver(copy.mirror)]) {
      expect(explained(router, AT.saoPaulo).evidence.dublin).toBeUndefined();
      expect(explained(router, AT.miami).evidence.dublin?.kind).toBe("link");
    }
  });

  test("LAT-5: no link of a hub counts if one of them is faster than light", () => {
    const catalog = linked(catalogOf("singapore"), "saoPaulo", "singapore", 900);
    expect(seen(catalog, AT.saoPaulo).evidence.singapore?.kind).toBe("link");
    const link = (peer: string, rttMs: number) => ({ peer, rttMs, loss: 0, utilisation: 0 });
    catalog
      .putHub(hubView({ hubId: "hub-virginia", at: AT.virginia, region: "us" }))
      .putLinks("hub-virginia", [link("hub-saoPaulo", 28)])
      .putLinks("hub-saoPaulo", [link("hub-singapore", 900), link("hub-virginia", 28)]);
    expect(seen(catalog, AT.saoPaulo).evidence.singapore).toBeUndefined();
  });
});

describe("the order of evidence", () => {
  test("LAT-7: own handshakes come before a report, and a report before the time of other callers", () => {
    const catalog = catalogOf("frankfurt").putLatency("h", report("london", "frankfurt", 31, { callers: 2 }));
    expect(seen(catalog, AT.london).evidence.frankfurt).toMatchObject({ kind: "callers", rtt_ms: 31 });
    catalog.putLatency("h", report("reading", "frankfurt", 22));
    expect(seen(catalog, AT.london).chosen).toMatchObject({ expected_latency_ms: 22, latency_source: "measured" });
    expect(seen(catalog, AT.london, own("london", { frankfurt: 13 })).evidence.frankfurt).toEqual({
      kind: "connection",
      source: "this caller",
      to: "frankfurt",
      rtt_ms: 13,
      observed_at: "1970-01-01T00:00:07.000Z",
    });
    expect(seen(catalog, AT.london, own("london", { frankfurt: 1 })).ms.frankfurt).toBe(22);
    expect(seen(catalog, AT.dublin).chosen.latency_source).toBe("geographic");
  });

  test("LAT-7: a report about a hub applies to the clusters at that hub's place", () => {
    const catalog = catalogOf("frankfurt", "virginia").putHub(hubView({ hubId: "hub", at: AT.frankfurt }));
    const { ms } = seen(catalog, AT.london);
    expect(seen(catalog.putLatency("h", report("london", "hub", 90)), AT.london).ms).toEqual({ ...ms, frankfurt: 90 });
  });

  test("LAT-10: old reports do not count, and of several the newest does", () => {
    const catalog = catalogOf("frankfurt", "dublin");
    catalog.changedAt = REPORT_FRESH_MS + 10;
    catalog.putLatency("h", report("london", "dublin", 50, { observedAt: 9 }));
    for (const [rttMs, observedAt] of [
      [17, 20],
      [19, 30],
      [11, 25],
    ] as const)
      catalog.putLatency("h", report("london", "frankfurt", rttMs, { observedAt }));
    const { ms, evidence } = seen(catalog, AT.london);
    expect([ms.frankfurt, evidence.dublin]).toEqual([19, undefined]);
  });

  test("LAT-8: clusters at one place stay equal unless one is clearly slower", () => {
    const catalog = new MemoryCatalog();
    for (const id of ["a", "b", "c", "d"]) catalog.putCluster(clusterView(id, { at: AT.frankfurt }));
    expect(seen(catalog, AT.london, own("london", { a: 11, b: 19, c: 111 })).ms).toEqual({
      a: 11,
      b: 11,
      c: 111,
      d: 11,
    });
  });

  test("LAT-8: the slow access links of other callers do not count", () => {
    const catalog = catalogOf("london", "frankfurt", "virginia");
    const { ms } = seen(catalog, AT.dublin);
    for (const to of ["london", "frankfurt"])
      catalog.putLatency("h", report("dublin", to, (ms[to] as number) + 200, { callers: 2 }));
    const now = seen(catalog, AT.dublin).ms;
    for (const to in ms) expect(now[to]).toBeCloseTo(ms[to] as number, 0);
  });

  test("LAT-8: a delay that hides the differences between all clusters leaves the map's order", () => {
    const catalog = catalogOf("dublin", "london", "frankfurt");
    const { chosen, ms } = seen(catalog, AT.dublin, own("dublin", { dublin: 84, london: 82, frankfurt: 82 }));
    expect(chosen.cluster_id).toBe("dublin");
    expect((ms.london as number) - (ms.dublin as number)).toBeGreaterThan(5);
  });

  test("LAT-8: handshakes that do not count leave an operator's reports in force", () => {
    const catalog = catalogOf("london", "frankfurt");
    const times = { london: 90, frankfurt: 70 };
    for (const [to, ms] of Object.entries(times)) catalog.putLatency("h", report("dublin", to, ms));
    expect(seen(catalog, AT.dublin, own("dublin", times)).chosen.cluster_id).toBe("frankfurt");
  });

  test("LAT-8: a network that is slower than the map everywhere is still learned", () => {
    const catalog = catalogOf("virginia", "miami");
    const { chosen, ms } = seen(catalog, AT.dublin, own("dublin", { virginia: 150, miami: 140 }));
    expect([chosen.cluster_id, ms]).toEqual(["miami", { virginia: 150, miami: 140 }]);
  });

  test("LAT-8: a slow access link does not favour the clusters that the caller has not measured", () => {
    const catalog = catalogOf("london", "frankfurt", "virginia");
    const { ms } = seen(catalog, AT.dublin);
    const slow = own("dublin", { london: (ms.london as number) + 200, frankfurt: (ms.frankfurt as number) + 200 });
    const { chosen, ms: now, evidence } = seen(catalog, AT.dublin, slow);
    expect(evidence.virginia).toMatchObject({ kind: "access", rtt_ms: 200 });
    expect(chosen.cluster_id).toBe("london");
    expect(now.virginia).toBeCloseTo((ms.virginia as number) + 200, 0);
  });
});
