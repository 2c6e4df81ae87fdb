import * as fc from "fast-check";
import { expect, test } from "vitest";
import { MOST_CLUSTERS, trafficOf } from "./answers.ts";
import { MAX_BATCH_BYTES, type Served, TrafficInbox, TrafficOutbox } from "./batches.ts";
import { countryOf, requestsOf, sumOf } from "./figures.ts";
import { combined, partOf } from "./parts.ts";
import type { Span, TrafficRow } from "./rows.ts";
import { MAX_SERIES } from "./table.ts";

const QUERY = { since: 0, until: 3_600_000, step: "minute" } as const;
const WEB = { namespace: "default", service: "web" };
const SERVED: Served = { ...WEB, site: "shop.example", tried: ["a"], status: 200, tookMs: 5, origin: "DE" };

function drained(outbox: TrafficOutbox): TrafficRow[] {
  const rows: TrafficRow[] = [];
  for (let batch = outbox.next(); batch; batch = outbox.next()) {
    const sent = JSON.stringify(batch);
    expect(sent.length).toBeLessThan(1.1 * MAX_BATCH_BYTES);
    rows.push(...JSON.parse(sent).rows);
    outbox.acknowledge(batch);
  }
  return rows;
}

test("TRAFFIC-1: counts of many isolates and hubs are exact, and their percentiles are at most 1/64 off", async () => {
  const request = fc.record({
    isolate: fc.nat(5),
    at: fc.nat(200_000),
    tookMs: fc.oneof(fc.nat(200), fc.nat(3_600_000)),
    status: fc.constantFrom(101, 200, 304, 404, 500, 999),
    tried: fc.shuffledSubarray(["a", "b", "c"]),
    origin: fc.constantFrom("DE", "constructor"),
  });
  const property = fc.property(fc.array(request, { minLength: 1, maxLength: 300, size: "max" }), (requests) => {
    const parts = [...Map.groupBy(requests, ({ isolate }) => isolate)].map(([isolate, own]) => {
      const outbox = new TrafficOutbox(() => "id");
      for (const one of own) outbox.count({ ...SERVED, ...one }, one.at);
      return partOf(`hub-${isolate}`, { query: QUERY, rows: drained(outbox), departed: [] }, [], 0);
    });
    const { total, clusters, points, origins, sites } = trafficOf(QUERY, combined(parts), []);
    const where = (is: (one: (typeof requests)[number]) => boolean): number => requests.filter(is).length;
    expect(total.statuses["5xx"]).toBe(where(({ status }) => status >= 500));
    for (const list of [points, origins, sites, sites.flatMap(({ trend }) => trend)])
      expect(list.reduce((sum, { requests }) => sum + requests, 0)).toBe(requests.length);
    for (const { cluster_id, requests, failovers } of clusters) {
      expect(requests).toBe(where(({ tried }) => tried.at(-1) === cluster_id));
      expect(requests + failovers).toBe(where(({ tried }) => (tried as string[]).includes(cluster_id)));
    }
    const sorted = requests.map(({ tookMs }) => tookMs).sort((a, b) => a - b);
    for (const percent of [50, 95, 99] as const) {
      const exact = sorted[Math.ceil((sorted.length * percent) / 100) - 1] as number;
      expect(Math.abs((total.latency_ms?.[`p${percent}`] as number) - exact)).toBeLessThanOrEqual(exact / 64);
    }
  });
  await fc.assert(property, { numRuns: 30 });
});

test("TRAFFIC-2: every request counts once, whichever calls and answers are lost", async () => {
  const property = fc.property(fc.array(fc.constantFrom("call lost", "answer lost", "delivered")), (fates) => {
    const outbox = new TrafficOutbox(() => "id");
    const inbox = new TrafficInbox();
    const received: TrafficRow[] = [];
    for (const [call, fate] of [...fates, "delivered", "delivered"].entries()) {
      if (call < fates.length) outbox.count(SERVED, 0);
      const batch = outbox.next();
      if (fate !== "call lost") received.push(...inbox.accept(batch));
      if (fate === "delivered") outbox.acknowledge(batch);
    }
    expect(requestsOf(sumOf(received))).toBe(fates.length);
  });
  await fc.assert(property);
});

test("TRAFFIC-3: only a country code becomes an origin", () => {
  const countries = ["DE", "T1", "de", "DEU", "DE\n", 7, undefined];
  expect(countries.map(countryOf)).toEqual(["DE", "T1", null, null, null, null, null]);
});

test("TRAFFIC-4: surplus series count under their service, and days without hubs fill no more memory", () => {
  const outbox = new TrafficOutbox(() => "id");
  for (let i = 0; i < MAX_SERIES + 50; i++) outbox.count({ ...SERVED, tried: [`cluster-${i}`] }, 0);
  const rows = drained(outbox);
  expect(rows).toHaveLength(MAX_SERIES + 1);
  expect(rows.at(-1)).toMatchObject({ ...WEB, site: "", cluster: "", statuses: [0, 50, 0, 0, 0] });
  for (let minute = 0; minute < 3 * MAX_SERIES; minute++) outbox.count(SERVED, minute * 60_000);
  expect(drained(outbox)).toHaveLength(2 * MAX_SERIES);
});

test("TRAFFIC-7: uptime covers only the period, leaves planned time out, and comes from the hub that missed least", () => {
  const span = (state: Span["state"], since: number, until: number | null): Span => {
    return { ...WEB, cluster: "a", state, reason: "", since, until };
  };
  const query = { ...QUERY, since: 100 };
  const unstored = { query, rows: [], departed: [] };
  const late = partOf("late", unstored, [span("up", 900, null)], 1_000);
  const spans = [span("up", 700, null), span("planned", 300, 700), span("down", 200, 300), span("up", 0, 200)];
  const { clusters } = trafficOf(query, combined([late, partOf("early", unstored, spans, 1_000)]), []);
  expect(clusters).toMatchObject([{ requests: 0, uptime: { ratio: 0.8, up_ms: 400, down_ms: 100, planned_ms: 400 } }]);
});

test("a shortened list of clusters has the failing ones or a page, and changes no total", () => {
  const outbox = new TrafficOutbox(() => "id");
  for (const id of ["a", "b", "c", "c"]) outbox.count({ ...SERVED, tried: [id], status: id === "a" ? 200 : 500 }, 0);
  const part = partOf("hub", { query: QUERY, rows: drained(outbox), departed: [] }, [], 0);
  expect(trafficOf({ ...QUERY, clusters: "failing" }, part, [])).toMatchObject({
    total: { requests: 4 },
    clusters: [{ cluster_id: "c" }, { cluster_id: "b" }],
  });
  const { clusters } = trafficOf({ ...QUERY, clusters: "totals", clusters_after: "b" }, part, []);
  expect(clusters).toMatchObject([{ cluster_id: "c", requests: 2, trend: [] }]);
});

test("the pages of clusters have every service of a cluster at the end of a page", () => {
  const outbox = new TrafficOutbox(() => "id");
  const ids = Array.from({ length: MOST_CLUSTERS.totals + 1 }, (_, i) => `c${1_000 + i}`);
  for (const id of ids) outbox.count({ ...SERVED, tried: [id] }, 0);
  outbox.count({ ...SERVED, service: "second", tried: ids.slice(-2, -1) }, 0);
  const part = partOf("hub", { query: QUERY, rows: drained(outbox), departed: [] }, [], 0);
  const pageAfter = (id?: string) => trafficOf({ ...QUERY, clusters: "totals", clusters_after: id }, part, []).clusters;
  const first = pageAfter();
  expect([first.length, pageAfter(first.at(-1)?.cluster_id).length]).toEqual([MOST_CLUSTERS.totals + 1, 1]);
});
