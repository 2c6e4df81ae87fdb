/** Judges and formats traffic figures. */
import { sickState } from "../../hub-core/services/passive-health/text.ts";
import type { Traffic, TrafficFigures } from "../../hub-core/services/traffic/answers.ts";
import type { Cluster } from "./api.ts";

export type Trend = Traffic["services"][number]["trend"];

export interface Tally {
  readonly requests: number;
  /** Responses with a 5xx status or a broken body. */
  readonly errors: number;
}

/** Below this share of errors, a service counts as working. */
const FAILING_FROM = 0.01;

export const STEP_MS: Readonly<Record<Traffic["step"], number>> = { minute: 60_000, hour: 3_600_000, day: 86_400_000 };

export function tallyOf({ requests, statuses, broken = 0 }: TrafficFigures): Tally {
  return { requests, errors: statuses["5xx"] + broken };
}

export function sumOf(tallies: readonly Tally[]): Tally {
  const sum = (key: keyof Tally): number => tallies.reduce((total, tally) => total + tally[key], 0);
  return { requests: sum("requests"), errors: sum("errors") };
}

export function isFailing({ requests, errors }: Tally): boolean {
  return errors > 0 && errors >= requests * FAILING_FROM;
}

/** A cluster's state as its visitors notice it, for one service or for all. A passing check does not rule out errors. */
export function servingState(cluster: Cluster, recent: Traffic | null, service?: string): string {
  const { cluster_id, state, vouched, services } = cluster;
  if (state !== "passing" && state !== "warning") return state;
  if (services.some(({ name, healthy }) => name === service && !healthy)) return "unhealthy";
  const sick = sickState(cluster.sick_endpoints?.filter((one) => (service ?? one.service) === one.service));
  if (sick) return sick;
  const own = recent?.clusters.filter(
    (one) => one.cluster_id === cluster_id && (service ?? one.service) === one.service,
  );
  if (own?.map(tallyOf).some(isFailing)) return "failing";
  return vouched ? state : "unverified";
}

/** The start of each step of an answer, which itself leaves out the steps without requests. */
export function stepsOf({ since, until, step }: Pick<Traffic, "since" | "until" | "step">): number[] {
  const first = Date.parse(since);
  return Array.from(
    { length: Math.round((Date.parse(until) - first) / STEP_MS[step]) },
    (_, i) => first + i * STEP_MS[step],
  );
}

/** Sums a calendar day in the browser's time zone. `until` comes from the edge, whose clock has dated the trend. */
export function dayOf(trend: Trend, until: string, daysAgo: number): Tally {
  const day = new Date(Date.parse(until) - 1);
  day.setDate(day.getDate() - daysAgo);
  return sumOf(trend.filter(({ at }) => new Date(at).toDateString() === day.toDateString()));
}

const COMPACT = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

/** `7`, `1,234` or `1.23M`. */
export function amount(count: number): string {
  return count < 100_000 ? count.toLocaleString("en", { maximumFractionDigits: 1 }) : COMPACT.format(count);
}

/** Never rounds errors to 0 %. */
export function errorShare({ requests, errors }: Tally): string {
  const share = (100 * errors) / requests;
  return share < 0.1 ? "< 0.1 %" : `${Number(share.toFixed(share < 10 ? 1 : 0))} %`;
}

export function milliseconds(ms: number): string {
  return ms < 1_000 ? `${Math.round(ms)} ms` : `${Number((ms / 1_000).toFixed(1))} s`;
}

/** Never rounds an outage to 100 %. */
export function uptime(ratio: number | null | undefined): string {
  return ratio == null ? "–" : `${Math.floor(ratio * 10_000) / 100} %`;
}
