/** Defines the charts and derives their points from metrics. */
import { bytes } from "../../parts/units.ts";
import type { Metrics, Series } from "./exposition.ts";

export interface ChartOf {
  readonly title: string;
  readonly metric: string;
  /** One line for each value of this label. */
  readonly by: string;
  readonly only?: (labels: Series["labels"]) => boolean;
  /** `rate` is a counter's increase per second. `p99` is a histogram's percentile since the previous sample, in ms. */
  readonly as: "value" | "rate" | "p99";
  readonly format: (value: number) => string;
}

const count = (value: number): string =>
  value >= 10 ? Math.round(value).toLocaleString() : String(Number(value.toFixed(1)));
const perSecond = (value: number): string => `${count(value)}/s`;
const ms = (value: number): string => `${count(value)} ms`;

/** A pseudo-metric for the round-trip times of links in ms, taken from the topology. */
export const ROUND_TRIP = "round_trip";

export const CHARTS: readonly ChartOf[] = [
  { title: "Requests", metric: "edge_requests_total", by: "status", as: "rate", format: perSecond },
  { title: "Routes chosen", metric: "routing_decisions_total", by: "outcome", as: "rate", format: perSecond },
  { title: "Response time, p99", metric: "edge_request_duration_seconds_bucket", by: "route", as: "p99", format: ms },
  {
    title: "Consensus time, p99",
    metric: "consensus_proposal_time_seconds_bucket",
    by: "group",
    as: "p99",
    format: ms,
  },
  { title: "Gossip delay, p99", metric: "gossip_message_latency_seconds_bucket", by: "group", as: "p99", format: ms },
  { title: "Round trips to other hubs", metric: ROUND_TRIP, by: "link", as: "value", format: ms },
  { title: "Queued gossip messages", metric: "gossip_queue_depth", by: "hub", as: "value", format: count },
  { title: "Requests to hubs", metric: "federation_requests_total", by: "hub", as: "rate", format: perSecond },
  {
    title: "Traffic between hubs",
    metric: "federation_bytes_sent_total",
    by: "hub",
    as: "rate",
    format: (value) => `${bytes(value)}/s`,
  },
  { title: "Rows written", metric: "storage_rows_written_total", by: "hub", as: "rate", format: perSecond },
  {
    title: "Estimated hub data (limit 128 MB)",
    metric: "federation_limit_used",
    by: "hub",
    only: ({ limit }) => limit === "memory_bytes",
    as: "value",
    format: bytes,
  },
  {
    title: "Estimated bill, USD per month",
    metric: "federation_cost_estimated_monthly_usd",
    by: "hub",
    as: "value",
    format: (value) => value.toFixed(2),
  },
];

export const NAMES: ReadonlySet<string> = new Set(CHARTS.map(({ metric }) => metric));

/** One scrape of all metrics. */
export interface Reading {
  readonly at: number;
  readonly metrics: Metrics;
}

/** The value of each line at one time. Null means no data. */
export type Point = ReadonlyMap<string, number | null>;

export function pointOf(chart: ChartOf, before: Reading | null, now: Reading): Point {
  const earlier = before ? seriesOf(chart, before) : {};
  const point = Object.entries(seriesOf(chart, now)).map(([name, series = []]) => {
    if (chart.as === "value") return [name, sum(series)] as const;
    if (!before) return [name, null] as const;
    const then = earlier[name] ?? [];
    if (chart.as === "p99") return [name, quantile(0.99, then, series)] as const;
    const more = sum(series) - sum(then);
    // A decrease means that a hub restarted and reset its counter.
    return [name, more < 0 ? null : (1_000 * more) / (now.at - before.at)] as const;
  });
  return new Map(point);
}

function seriesOf({ metric, by, only }: ChartOf, { metrics }: Reading): Partial<Record<string, readonly Series[]>> {
  const series = (metrics.get(metric) ?? []).filter(({ labels }) => only?.(labels) ?? true);
  return Object.groupBy(series, ({ labels }) => labels[by] ?? "");
}

const sum = (series: readonly Series[]): number => series.reduce((total, { value }) => total + value, 0);

export interface Line {
  readonly name: string;
  /** One value per sample. */
  readonly values: readonly (number | null)[];
}

/** A line needs two samples, and one that stays at zero says no more than a sentence. */
export function isWorthDrawing(points: readonly Point[]): boolean {
  return points.length > 1 && points.some((point) => [...point.values()].some(Boolean));
}

export function linesOf(points: readonly Point[]): readonly Line[] {
  const names = [...new Set(points.flatMap((point) => [...point.keys()]))].sort();
  return names.map((name) => ({ name, values: points.map((point) => point.get(name) ?? null) }));
}

const boundOf = ({ labels: { le } }: Series): number => (le === "+Inf" ? Number.POSITIVE_INFINITY : Number(le));

/** A histogram's quantile between two scrapes, in ms, interpolated as in Prometheus. Null without observations. */
function quantile(part: number, before: readonly Series[], now: readonly Series[]): number | null {
  const counts = new Map<number, number>();
  for (const series of now) counts.set(boundOf(series), (counts.get(boundOf(series)) ?? 0) + series.value);
  for (const series of before) counts.set(boundOf(series), (counts.get(boundOf(series)) ?? 0) - series.value);
  const buckets = [...counts].sort(([a], [b]) => a - b);
  const wanted = part * (buckets.at(-1)?.[1] ?? 0);
  if (wanted <= 0) return null;
  const at = buckets.findIndex(([, count]) => count >= wanted);
  const [lower, below] = buckets[at - 1] ?? [0, 0];
  const [upper, upTo] = buckets[at] as [number, number];
  if (upper === Number.POSITIVE_INFINITY) return 1_000 * lower;
  return 1_000 * (lower + ((upper - lower) * (wanted - below)) / (upTo - below));
}
