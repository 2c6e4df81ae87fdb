import { expect, test } from "vitest";
import { largestCitiesOf } from "../../base/config/index.ts";
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import { hash32, Random } from "../../base/random.ts";
import type { SeriesPart } from "../traffic/parts.ts";
import { type Present, type Supposition, visitorsOf, weakSpots, whatIf } from "./index.ts";
import { policyOf, type Visitors } from "./policy.ts";
import { at, finished, PLACES, type Place, presentOf } from "./scenes.test-helper.ts";

const DECLARED = { declaredIn: 1 };
const BACKUP = { metadata: { routing: { priority: 1 } } };
const ACTIVE = {
  namespace: "default",
  service: "web",
  cluster_id: "web-london",
  standby: "web-tokyo",
  automatic_failover: true,
};

/** The requests of one minute, each of which took a second. */
function served(cluster: string, origins: Record<string, number>): SeriesPart {
  const requests = Object.values(origins).reduce((sum, count) => sum + count, 0);
  const figures = { statuses: [0, requests, 0, 0, 0], failovers: 0, latency: { 1000: requests }, origins };
  return { namespace: "default", service: "web", site: "shop", cluster, ...figures, trend: [[0, requests, 0]] };
}

function reply(present: Present, change: Partial<Supposition>, series: readonly SeriesPart[] = []) {
  const citiesOf = (country: string) => largestCitiesOf(country, 5).map(({ coordinates }) => coordinates);
  const counted = visitorsOf(series, [], present.catalog, citiesOf, 60_000);
  return finished(whatIf(present, { fail: [], drain: [], add: [], ...change }, { counted })).value;
}

function preview(...asked: Parameters<typeof reply>) {
  const answer = reply(...asked);
  if (!answer.ok) throw new Error(answer.problem.detail);
  return { ...answer.value, said: answer.value.warnings.map(({ message }) => message) };
}

const spotsOf = (present: Present) => finished(weakSpots(present, [], () => true)).value;
const said = (present: Present): string[] => spotsOf(present).weak_spots.map(({ message }) => message);

test("WHATIF-1: a site's visitors move from their own place, and add their latency and load", () => {
  const present = presentOf([at("london", { capacity: 100 }, DECLARED), at("virginia", { capacity: 50 }, DECLARED)]);
  const series = [served("web-london", { "eu-west": 1_200, DE: 600 }), served("web-virginia", { CA: 2_400 })];
  const { moves, loads, said } = preview(present, { drain: ["web-london"] }, series);
  expect(moves).toMatchObject([
    { from: "eu-west", rps: 20, in_flight: 20, before: { "web-london": 1 }, after: { "web-virginia": 1 } },
    { from: "DE", rps: 10, position: { latitude: expect.closeTo(51, 0), longitude: expect.closeTo(7, 0) } },
  ]);
  for (const { added_ms } of moves) expect(added_ms).toBeGreaterThan(50);
  expect(loads).toMatchObject([
    { cluster_id: "web-virginia", rps: { before: 40, after: 70 }, load: { before: 0.8, after: 1.4 } },
    { cluster_id: "web-london", load: { before: 0.3, after: 0 } },
  ]);
  expect(said).toEqual(["web: web-virginia would be at 140 %"]);
});

test("WHATIF-3: an ejected cluster does not count as the one that is left", () => {
  const failingEndpoints = [{ index: 0, reason: "", cause: "ejection", ejected: "1" }] as const;
  const ejected = { endpoints: [{ url: "https://tokyo.example", weight: 1 }], failingEndpoints };
  const present = presentOf([at("london"), at("tokyo", {}, ejected)]);
  expect(preview(present, { drain: ["web-london"] }).said).toEqual(["web: no healthy cluster would be left"]);
  expect(preview(present, { drain: ["web-tokyo"] }).said).toEqual([]);
});

test("WHATIF-1: requests that are both counted and reported count once, and an idle cluster adds no load", () => {
  const present = presentOf([at("london", { capacity: 100, load: 0.3 }), at("virginia", { capacity: 100 })]);
  const { loads } = preview(present, { drain: ["web-london"] }, [served("web-london", { "eu-west": 600 })]);
  expect(loads[0]).toMatchObject({ cluster_id: "web-virginia", in_flight: { before: 0, after: 30 } });
  const idle = preview(presentOf([at("london", { capacity: 1 }), at("tokyo", { capacity: 1 })]), {
    drain: ["eu-west"],
  });
  expect(idle).toMatchObject({ moves: [{ is_assumed: true, after: { "web-tokyo": 1 } }], loads: [], said: [] });
});

test("WHATIF-1: a published usage raises the counts of its cluster, and never lowers them", () => {
  const { catalog } = presentOf([at("london", { capacity: 100 })]);
  const countedWith = (inFlight: number) => {
    const usages = [{ hubId: "eu-west", usages: [{ key: hash32("web-london/web"), inFlight }] }];
    return visitorsOf([served("web-london", { "eu-west": 600 })], usages, catalog, () => [], 60_000);
  };
  expect([countedWith(5), countedWith(30)]).toMatchObject([[{ inFlight: 10 }], [{ inFlight: 30, rps: 30 }]]);
});

test("WHATIF-2: only a cluster that reports its load spills, and a backup gets only what is spilled", () => {
  const series = [served("web-london", { "eu-west": 3_600 }), served("web-virginia", { "us-east": 3_600 })];
  const after = (record: object) => {
    const clusters = [at("london", { capacity: 100 }, record), at("virginia", { capacity: 100 }, record)];
    return preview(
      presentOf([...clusters, at("dublin", { capacity: 100 }, BACKUP)]),
      { drain: ["web-london"] },
      series,
    );
  };
  expect(after(DECLARED)).toMatchObject({
    moves: [{ after: { "web-virginia": 1 } }],
    warnings: [{ code: "overloaded" }],
  });
  expect(after({})).toMatchObject({ moves: [{ after: { "web-dublin": expect.closeTo(0.5, 1) } }], warnings: [] });
});

test("WHATIF-2: a split moves its share, also a small one, and one that matches nothing causes a warning", () => {
  const clusters = [at("london", { capacity: 100, load: 0.5 }), at("tokyo", { capacity: 10, version: "2.0.0" })];
  const split = (version: string, share: number) => ({ web: [{ version, tags: [], share }] });
  const london = ({ moves }: ReturnType<typeof preview>) => moves.find(({ from }) => from === "web-london");
  const present = presentOf(clusters, split("^2", 0.01));
  expect(london(preview(present, { splits: split("^2", 0.02) }))).toMatchObject({
    before: { "web-tokyo": 0.01 },
    after: { "web-tokyo": 0.02 },
  });
  expect(preview(present, { splits: split("^2", 0.5) }).warnings).toEqual([
    {
      code: "overloaded",
      message: "web: the split's side with web-tokyo would be too small for its 50 % of the clients",
    },
  ]);
  const silent = presentOf(
    clusters.with(1, at("tokyo", { capacity: 10, version: "2.0.0" }, DECLARED)),
    split("^2", 0.01),
  );
  expect(preview(silent, { splits: split("^2", 0.5) }).said).toEqual(["web: web-tokyo would be at 250 %"]);
  expect(preview(present, { splits: split("^3", 0.05) }).warnings).toMatchObject([{ code: "split_unmatched" }]);
  expect(london(preview(present, { splits: {} }))?.after).toEqual({ "web-london": 1 });
  const inNamespace = presentOf(clusters, { "default/web": [{ version: "^2", tags: [], share: 0.01 }] });
  expect(london(preview(inNamespace, { splits: {} }))?.after).toEqual({ "web-london": 1 });
});

test("WHATIF-3: a change that leaves only a stopped version causes a warning", () => {
  const clusters = [at("london", { version: "1.0.0" }), at("tokyo", { version: "2.0.0" })];
  const present = presentOf(clusters, { "default/web": [{ version: "2.0.0", tags: [], share: 0, canary: "stopped" }] });
  expect(preview(present, { drain: ["web-london"] }).warnings).toMatchObject([{ code: "no_cluster_left" }]);
  expect(preview(present, { drain: ["web-tokyo"] }).warnings).toEqual([]);
});

test("WHATIF-2: all clients of a single_active service follow a promotion or an automatic change", () => {
  const clusters = [at("london", { capacity: 100, load: 0.6 }), at("dublin", { capacity: 40 }), at("tokyo")];
  const present = presentOf(clusters, {}, [ACTIVE]);
  const promote = (clusterId: string, service = "web") => ({ promote: { namespace: "default", service, clusterId } });
  expect(preview(present, promote("web-dublin")).said).toEqual(["web: web-dublin would be at 150 %"]);
  expect(preview(present, { drain: ["web-london"] }).moves.map(({ after }) => after)).toEqual(
    Array(3).fill({ "web-tokyo": 1 }),
  );
  expect(preview(present, { drain: ["web-dublin"] }).moves).toEqual([]);
  const manual = presentOf(clusters, {}, [{ ...ACTIVE, automatic_failover: false }]);
  expect(preview(manual, { drain: ["web-london"] })).toMatchObject({ moves: [], warnings: [{ code: "still_active" }] });
  expect(preview(manual, { fail: ["web-london"] }).warnings).toMatchObject([{ code: "no_cluster_left" }]);
  expect(reply(present, promote("web-rome"))).toMatchObject({ problem: { code: "id_unknown" } });
  expect(reply(present, promote("web-dublin", "mail"))).toMatchObject({ problem: { code: "not_single_active" } });
});

test("WHATIF-2: clients move when a service becomes single_active, and when it stops being so", () => {
  const clusters = [at("london", { capacity: 100, load: 0.2 }), at("tokyo", { capacity: 100, load: 0.2 })];
  const targets = (present: Present, namespace: string, services: (typeof ACTIVE)[]) =>
    new Set(
      preview(present, { singleActive: { namespace, services } }).moves.flatMap(({ after }) => Object.keys(after)),
    );
  const off = presentOf(clusters);
  const on = presentOf(clusters, {}, [ACTIVE]);
  expect(targets(off, "default", [ACTIVE])).toEqual(new Set(["web-london"]));
  expect(targets(on, "default", [])).toContain("web-tokyo");
  expect(targets(on, "default", [ACTIVE])).toEqual(new Set());
  expect(targets(on, "other", [])).toEqual(new Set());
});

test("WHATIF-3: a change causes a warning only for the harm that it adds", () => {
  const present = presentOf([at("london"), at("tokyo", {}, { state: "critical" }), at("tokyo", { name: "mail" })]);
  expect(preview(present, { drain: ["web-london"] }).said).toEqual(["web: no healthy cluster would be left"]);
  expect(preview(present, { drain: ["web-tokyo"] }).said).toEqual([]);
  const full = presentOf([at("london", { capacity: 10 }, DECLARED), at("tokyo")]);
  expect(preview(full, { drain: ["web-tokyo"] }, [served("web-london", { "eu-west": 6_000 })]).said).toEqual([]);
});

test("WHATIF-3: drained hubs move no clients, and cause a warning only if no hub can take their clusters", () => {
  const present = presentOf([at("london", { capacity: 10, load: 0.5 }), at("tokyo")]);
  expect(preview(present, { drainHubs: ["eu-west", "ap-east"] })).toMatchObject({ moves: [], warnings: [] });
  expect(preview(present, { drainHubs: ["eu-west", "ap-east", "us-east"] }).warnings).toMatchObject([
    { code: "no_hub_left", message: expect.stringContaining("2 of the clusters") },
  ]);
});

test("WHATIF-4: a weak spot names the loss and the fullest cluster, or only that no other cluster is left", () => {
  const busy = { capacity: 100, load: 0.7 };
  expect(said(presentOf([at("london", busy), at("virginia", busy)]))).toEqual([
    "web would not survive the loss of eu-west: web-virginia would be at 140 %",
  ]);
  expect(said(presentOf([at("london", busy), at("virginia", { load: 0.7 })]))).toEqual([]);
  expect(said(presentOf([at("london"), at("dublin"), at("tokyo", {}, { state: "draining" })]))).toEqual([
    "web would not survive the loss of eu-west: no other cluster is left",
  ]);
  expect(said(presentOf([at("london"), at("tokyo", {}, { namespace: "team" })]))).toEqual([
    "web would not survive the loss of web-london: no other cluster is left",
    "team/web would not survive the loss of web-tokyo: no other cluster is left",
  ]);
  const standbys = [at("london", busy), at("virginia", { capacity: 100 }), at("tokyo", { capacity: 50 })];
  expect(said(presentOf(standbys))).toEqual([]);
  expect(said(presentOf(standbys, {}, [{ ...ACTIVE, automatic_failover: false }]))).toEqual([
    "web would not survive the loss of eu-west: web-tokyo would be at 140 %",
  ]);
});

test("ACTIVE-13: a former primary takes over in no prediction", () => {
  const active = { ...ACTIVE, standby: null, former_primaries: ["web-tokyo"] };
  const present = presentOf([at("london", { capacity: 100, load: 0.6 }), at("tokyo")], {}, [active]);
  expect(preview(present, { drain: ["web-london"] })).toMatchObject({
    moves: [],
    warnings: [{ code: "still_active" }],
  });
  expect(preview(present, { fail: ["web-london"] }).warnings).toMatchObject([{ code: "no_cluster_left" }]);
  expect(said(present)).toEqual([expect.stringContaining("web-london: only a former primary is left")]);
});

test("WHATIF-4: a version that a canary has stopped is no survivor", () => {
  const splits = { "default/web": [{ version: "2.0.0", tags: [], share: 0, canary: "stopped" }] } as const;
  const old = { version: "1.0.0" };
  const bad = { version: "2.0.0" };
  expect(said(presentOf([at("london", old), at("tokyo", bad)], splits))).toEqual([
    "web would not survive the loss of web-london: only a stopped version is left",
  ]);
  expect(said(presentOf([at("london", old), at("virginia", old), at("tokyo", bad)], splits))).toEqual([]);
  expect(said(presentOf([at("london", bad), at("tokyo", bad)], splits))).toEqual([]);
});

test("WHATIF-4: the worst weak spot is the worst result of simulating every loss", () => {
  const random = new Random(Number(process.env.SEED ?? 1));
  const upTo = (most: number): number => random.uint32() % (most + 1);
  const places = Object.keys(PLACES) as Place[];
  const outcomes = Array.from({ length: 12 }, () => {
    const offer = () => ({ capacity: 20 + upTo(100), load: upTo(85) / 100 });
    const present = presentOf(places.map((place) => at(place, offer(), upTo(3) === 0 ? BACKUP : {})));
    const losses = places.flatMap((place) => [`web-${place}`, PLACES[place].region]);
    const worst = Math.max(...losses.map((id) => preview(present, { drain: [id] }).loads[0]?.load?.after ?? 0));
    expect(spotsOf(present).weak_spots[0]?.overloaded?.load ?? 1).toBeCloseTo(Math.max(1, worst), 2);
    return worst > 1;
  });
  expect(new Set(outcomes).size).toBe(2);
});

test("WHATIF-5: a pass over a large catalog yields, and says which services were too much work", () => {
  const crowd = Array.from({ length: 400 }, (_, i) =>
    at(
      i % 2 ? "london" : "tokyo",
      { capacity: 10, load: 0.9 },
      {
        clusterId: `c-${i}`,
        coordinates: { latitude: i % 40, longitude: Math.floor(i / 40) },
      },
    ),
  );
  const lonely = Array.from({ length: 1_200 }, (_, i) => at("london", { name: `s-${i}` }));
  const { value, pauses } = finished(weakSpots(presentOf([...crowd, ...lonely]), [], () => true));
  expect(value).toMatchObject({ weak_spots: { length: 1_000 }, total: 1_200, unsimulated: 1 });
  expect(pauses).toBeGreaterThan(0);
});

const inEu = (place: Place): ClusterView => at(place, {}, { jurisdiction: "eu" });

function withEuTenants(clusters: readonly ClusterView[], sick: Visitors["sick"] = []): Present {
  const filters = { "default/web": [{ filter: [{ name: "jurisdiction", values: ["eu"] }], failedAt: 0 }] };
  return { ...presentOf(clusters), policy: policyOf({}, [], { filters, sick }) };
}

test("SERVE-5: a preview and a weak spot name the filter whose last copy is at stake", () => {
  const lost = "web: no healthy cluster would be left";
  const present = withEuTenants([inEu("london"), inEu("dublin"), at("virginia")]);
  expect(preview(present, { drain: ["web-london"] }).said).toEqual([]);
  expect(preview(present, { fail: ["eu-west"] }).said).toEqual([`${lost} for visits with jurisdiction eu`]);
  expect(preview(present, { drain: ["eu-west", "us-east"] }).said).toEqual([lost]);
  expect(said(present)).toEqual([
    "web would not survive the loss of eu-west: no other cluster is left for visits with jurisdiction eu",
  ]);
});

test("SERVE-5: a copy that fails its visitors is no survivor", () => {
  const clusters = [inEu("london"), inEu("tokyo")];
  const sick = [{ clusterId: "web-tokyo", service: "web", url: clusters[1]?.record.endpoints[0]?.url ?? "" }];
  const present = withEuTenants(clusters, sick);
  expect(preview(present, { drain: ["web-london"] }).said).toEqual(["web: no healthy cluster would be left"]);
  expect(preview(present, { drain: ["web-tokyo"] }).said).toEqual([]);
  expect(said(present)).toEqual(["web would not survive the loss of web-london: no other cluster is left"]);
});
