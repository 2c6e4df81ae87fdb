import { expect, test } from "vitest";
import { CLUSTER_DEFAULTS } from "../../base/wire/catalog.ts";
import { clusterView, hubView, MemoryCatalog } from "../../catalog/routing/testing/memory-catalog.ts";
import { policyOf, type Scope, streamsOf, whatIf } from "./index.ts";

const PARIS = { latitude: 48.85, longitude: 2.35 };
const LYON = { latitude: 45.76, longitude: 4.84 };
const TOKYO = { latitude: 35.68, longitude: 139.69 };
const NOW = 1_000_000;
const NOTHING = { fail: [], drain: [] as string[], add: [] };

/** Two regions; a service of 100 requests in flight in each of three cities. */
function catalog(load: number): MemoryCatalog {
  const at = (id: string, coordinates: typeof PARIS, region: string) =>
    clusterView(id, { owner: "h0", at: coordinates, service: { capacity: 100, load }, record: { region } });
  return new MemoryCatalog()
    .putHub(hubView({ hubId: "h0", at: PARIS, region: "eu" }))
    .putHub(hubView({ hubId: "h1", at: TOKYO, region: "ap" }))
    .putCluster(at("paris", PARIS, "eu"))
    .putCluster(at("lyon", LYON, "eu"))
    .putCluster(at("tokyo", TOKYO, "ap"));
}

type Streams = Scope["streams"];

function asked(view: MemoryCatalog, supposition: Partial<typeof NOTHING>, streams: Streams = undefined) {
  const present = { catalog: view, self: hubView({ hubId: "h0", at: PARIS }), policy: policyOf({}, []), now: NOW };
  const steps = whatIf(present, { ...NOTHING, ...supposition }, { streams });
  for (let pauses = 0; ; pauses++) {
    const step = steps.next();
    if (step.done) return { reply: step.value, pauses };
  }
}

function ask(view: MemoryCatalog, supposition: Partial<typeof NOTHING>, streams: Streams = undefined) {
  const { reply } = asked(view, supposition, streams);
  if (!reply.ok) throw new Error(reply.problem.code);
  return reply.value;
}

test("ROUTE-53: a drained cluster's traffic moves to the nearest clusters with capacity, and the catalog is unchanged", () => {
  const view = catalog(0.4);
  const { version } = view;
  const answer = ask(view, { drain: ["paris"] } as never);
  expect(answer.moves).toHaveLength(1);
  expect(answer.moves[0]).toMatchObject({ from: "paris", service: "api", in_flight: 40, after: { lyon: 1 } });
  expect(answer.filled[0]).toMatchObject({ cluster_id: "lyon", load_before: 0.4, load_after: 0.8, overloaded: false });
  expect(answer.unserved).toEqual({ before: 0, after: 0 });
  expect([view.version, view.cluster("paris")?.record.state]).toEqual([version, "passing"]);
});

test.each(["draining", "maintenance"] as const)(
  "ROUTE-53: a cluster that returns from %s gets its clients back",
  (state) => {
    const record = { state, maintenance: state === "maintenance" ? { startsAt: 0, endsAt: 2 * NOW } : null };
    const view = catalog(0.2).putCluster(clusterView("paris", { owner: "h0", at: PARIS, record }));
    const { moves } = ask(view, { undrain: ["paris"] } as never);
    expect(moves.find(({ from }) => from === "paris")).toMatchObject({ before: { lyon: 1 }, after: { paris: 1 } });
    expect(asked(view, { undrain: ["rome"] } as never).reply).toMatchObject({ problem: { code: "id_unknown" } });
  },
);

test("ROUTE-53: a failed region loses its clusters, and unserved traffic is reported", () => {
  const answer = ask(catalog(0.6), { fail: ["eu"] } as never);
  expect(answer.unserved.before).toBe(0);
  expect(Math.abs(answer.unserved.after - 80)).toBeLessThanOrEqual(1);
  expect(answer.filled).toMatchObject([{ cluster_id: "tokyo", load_after: 0.99, overloaded: true }]);
  expect(answer.latency_ms.after.mean ?? 0).toBeGreaterThan((answer.latency_ms.before.mean ?? 0) + 50);
});

/** So many equal clusters in each of two regions. */
function manyAlike(count: number): MemoryCatalog {
  const view = catalog(0);
  for (const [region, coordinates] of Object.entries({ west: PARIS, east: TOKYO }))
    for (let i = 0; i < count; i++)
      view.putCluster(
        clusterView(`${region}-${i}`, {
          owner: "h0",
          at: coordinates,
          service: { name: "search", capacity: null },
          record: { region },
        }),
      );
  return view;
}

const SEARCH = [
  { from: "Paris", position: { ...PARIS, source: "place" } as const, service: "search", namespace: null, inFlight: 10 },
];

test("ROUTE-53: a move is reported even if each cluster had only a small share", () => {
  const { moves } = ask(manyAlike(25), { fail: ["west"] } as never, SEARCH);
  const by = { before: "spread", after: "spread" };
  expect(moves).toMatchObject([{ from: "Paris", service: "search", by }]);
  expect(Object.keys(moves[0]?.before ?? {}).every((id) => id.startsWith("west-"))).toBe(true);
  expect(Object.keys(moves[0]?.after ?? {}).every((id) => id.startsWith("east-"))).toBe(true);
});

test("ROUTE-67: of many clusters that a stream goes to, those with the largest parts are named", () => {
  const [move] = ask(manyAlike(500), { fail: ["west"] } as never, SEARCH).moves;
  for (const parts of [move?.before ?? {}, move?.after ?? {}]) {
    expect(Object.keys(parts)).toHaveLength(10);
    expect(Object.values(parts).every((part) => part > 0 && part < 0.05)).toBe(true);
  }
});

test("ROUTE-53: a cluster that is added takes what is near it", () => {
  const position = { ...TOKYO, source: "place" } as const;
  const demand = streamsOf([{ from: "Tokyo", position, service: "api", namespace: null, rps: 1_500 }], 100);
  const added = {
    clusterId: "osaka",
    region: "ap",
    coordinates: { latitude: 34.69, longitude: 135.5 },
    namespace: null,
  };
  const services = [{ name: "api", version: null, tags: [], capacity: 100 }];
  const answer = ask(catalog(0), { add: [{ ...added, services }] } as never, demand);
  expect(answer.moves[0]?.after.osaka ?? 0).toBeGreaterThan(0.2);
  expect(answer.latency_ms.after.mean ?? 0).toBeLessThan(answer.latency_ms.before.mean ?? 0);
});

test("ROUTE-53: a cluster that is added twice, for one service each, offers both", () => {
  const added = { clusterId: "nice", region: "eu", coordinates: PARIS, namespace: null };
  const offering = (name: string) => ({ ...added, services: [{ name, version: null, tags: [], capacity: 100 }] });
  const streams = ["search", "mail"].map((service) => {
    return { from: "Paris", position: { ...PARIS, source: "place" } as const, service, namespace: null, inFlight: 10 };
  });
  const { unserved } = ask(catalog(0), { add: [offering("search"), offering("mail")] } as never, streams);
  expect(unserved).toEqual({ before: 20, after: 0 });
});

test("ROUTE-53: unknown ids are reported", () => {
  const { reply } = asked(catalog(0), { fail: ["atlantis"] } as never);
  expect(reply).toMatchObject({
    ok: false,
    problem: { status: 422, code: "id_unknown", extra: { unknown: ["atlantis"] } },
  });
});

/** From as many places, each a degree from the next. */
function demandsOf(count: number): Streams {
  const demands = Array.from({ length: count }, (_, i) => {
    const position = { latitude: (i % 100) - 50, longitude: Math.floor(i / 100) * 2, source: "place" } as const;
    return { from: `place-${i}`, position, service: "api", namespace: null, rps: 1 };
  });
  return streamsOf(demands, 100);
}

test("ROUTE-67: a simulation yields after a fixed amount of work", () => {
  const few = asked(catalog(0.4), { fail: ["paris"] } as never, demandsOf(10));
  const many = asked(catalog(0.4), { fail: ["paris"] } as never, demandsOf(1_000));
  expect(few.reply.ok && many.reply.ok).toBe(true);
  expect(few.pauses).toBeLessThan(5);
  expect(many.pauses).toBeGreaterThan(50);
});

test("ROUTE-67: clients with the same service and location are routed together", () => {
  const [one] = demandsOf(1) ?? [];
  const same = Array.from({ length: 1_000 }, (_, i) => ({ ...one, from: `client-${i}` }) as NonNullable<typeof one>);
  const { reply, pauses } = asked(catalog(0.4), { fail: ["paris", "lyon"] } as never, same);
  expect(reply).toMatchObject({ ok: true, value: { moves: { length: 1_000 } } });
  expect(pauses).toBeLessThan(5);
});

test("ROUTE-67: an oversized simulation is refused with the limit", () => {
  const view = catalog(0);
  for (let i = 0; i < 3_000; i++)
    view.putCluster(clusterView(`more-${i}`, { owner: "h0", at: PARIS, service: { capacity: 1 } }));
  const { reply, pauses } = asked(view, {}, demandsOf(1_000));
  const { problem } = reply as Extract<typeof reply, { ok: false }>;
  expect([problem.status, problem.code, pauses]).toEqual([422, "question_too_large", 5]);
  expect(problem.extra).toEqual({ limit: 756 });
});

test("ROUTE-67: a refusal counts the demand of all batches, and its limit follows from all of it", () => {
  const view = catalog(0);
  const services = Object.entries({ large: 3_000, small: 10 });
  for (const [name, clusters] of services)
    for (let i = 0; i < clusters; i++)
      view.putCluster(clusterView(`${name}-${i}`, { owner: "h0", at: PARIS, service: { name, capacity: 1 } }));
  const streams = services.flatMap(([service]) => (demandsOf(1_000) ?? []).map((stream) => ({ ...stream, service })));
  expect(asked(view, {}, streams).reply).toMatchObject({
    problem: { detail: expect.stringMatching(/^2000 combinations/), extra: { limit: 1_385 } },
  });
});

test("ROUTE-67: a result with too many moves is refused with the limit", () => {
  const same = Array.from({ length: 20_001 }, () => SEARCH).flat();
  const { reply } = asked(manyAlike(1), { fail: ["west"] } as never, same);
  expect(reply).toMatchObject({ ok: false, problem: { code: "question_too_large", extra: { limit: 20_000 } } });
});

test("ROUTE-67: a catalog of several batches gives each service the result that it has alone", () => {
  const view = catalog(0.9);
  const alone = ask(view, { fail: ["eu"] } as never);
  const clusters = [...view.clusters()];
  for (let i = 1; i < 400; i++) {
    for (const { record, ...cluster } of clusters) {
      const services = record.services.map((service) => ({ ...service, name: `api-${i}` }));
      view.putCluster({ ...cluster, record: { ...record, clusterId: `${record.clusterId}-${i}`, services } });
    }
  }
  const all = ask(view, { fail: ["eu"] } as never);
  for (const list of ["moves", "loads", "warnings"] as const) {
    expect(all[list]).toHaveLength(400 * alone[list].length);
    const last = all[list].map((entry) => JSON.stringify(entry)).filter((text) => text.includes("api-399"));
    expect(last.map((text) => JSON.parse(text.replaceAll("-399", "")))).toEqual(alone[list]);
  }
  expect(all.unserved.after).toBeCloseTo(400 * alone.unserved.after, 0);
  expect([all.latency_ms, all.merged_within_km]).toEqual([alone.latency_ms, undefined]);
});

test("ROUTE-67: the current traffic of too many places is merged, and not refused", () => {
  const view = catalog(0);
  const counted = Array.from({ length: 3_100 }, (_, i) => {
    view.putCluster(clusterView(`more-${i}`, { owner: "h0", at: PARIS, record: { state: "critical" } }));
    const position = { ...TOKYO, source: "place", place: `office-${i}` } as const;
    return { from: position.place, position, service: "api", namespace: "default", inFlight: 0.01, clusterId: "tokyo" };
  });
  const present = { catalog: view, self: hubView({ hubId: "h0", at: PARIS }), policy: policyOf({}, []), now: NOW };
  const steps = whatIf(present, { ...NOTHING, fail: ["ap"] }, { counted });
  let step = steps.next();
  while (!step.done) step = steps.next();
  expect(step.value).toMatchObject({ value: { merged_within_km: 25, moves: { length: 3_100 } } });
});

test("a drain is unsafe if it leaves only a cluster in a window", () => {
  const extension = { ...CLUSTER_DEFAULTS.extension, allowsLastResort: true };
  const record = { region: "ap", maintenance: { startsAt: 0, endsAt: 2 * NOW }, extension };
  const view = catalog(0.1).putCluster(clusterView("tokyo", { owner: "h0", at: TOKYO, record }));
  expect(asked(view, { drain: ["paris", "lyon"] }).reply).toMatchObject({
    value: { warnings: [{ code: "no_cluster_left" }] },
  });
});
