/** What is drawn, and how it follows from what was counted. */
import { bytes } from "../../parts/units.ts";
import type { Metrics, Series } from "./exposition.ts";
import { quantile } from "./quantile.ts";

export interface ChartOf {
  readonly title: string;
  readonly metric: string;
  /** One line for each value of this label. */
  readonly by: string;
  readonly only?: (labels: Series["labels"]) => boolean;
  /** `rate`: of what only goes up, per second; `p99`: of a histogram, since the sample before, in ms. */
  readonly as: "value" | "rate" | "p99";
  readonly format: (value: number) => string;
}

const count = (value: number): string =>
  value >= 10 ? Math.round(value).toLocaleString() : String(Number(value.toFixed(1)));
const perSecond = (value: number): string => `${count(value)}/s`;
const ms = (value: number): string => `${count(value)} ms`;

/** Of measured links, as the topology tells them, in ms. */
export const ROUND_TRIP = "round_trip";

export const CHARTS: readonly ChartOf[] = [
  { title: "Requests", metric: "edge_requests_total", by: "status", as: "rate", format: perSecond },
  { title: "Routing decisions", metric: "routing_decisions_total", by: "outcome", as: "rate", format: perSecond },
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
    title: "Memory (limit 128 MB)",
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

/** All that was counted at a moment. */
export interface Reading {
  readonly at: number;
  readonly metrics: Metrics;
}

/** What each line of a chart is at; null: nothing can be said. */
export type Point = ReadonlyMap<string, number | null>;

export function pointOf(chart: ChartOf, before: Reading | null, now: Reading): Point {
  const earlier = before ? seriesOf(chart, before) : {};
  const point = Object.entries(seriesOf(chart, now)).map(([name, series = []]) => {
    if (chart.as === "value") return [name, sum(series)] as const;
    if (!before) return [name, null] as const;
    const then = earlier[name] ?? [];
    if (chart.as === "p99") return [name, quantile(0.99, then, series)] as const;
    const more = sum(series) - sum(then);
    // A hub that has started anew counts from the beginning.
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
  /** One for each point. */
  readonly values: readonly (number | null)[];
}

export function linesOf(points: readonly Point[]): readonly Line[] {
  const names = [...new Set(points.flatMap((point) => [...point.keys()]))].sort();
  return names.map((name) => ({ name, values: points.map((point) => point.get(name) ?? null) }));
}
