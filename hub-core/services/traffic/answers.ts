/** The answer of `GET /api/traffic`, made from the parts of all hubs. */

import { isoTime } from "../../base/time/iso-time.ts";
import type { ClusterId, DurationMs, HubId, RegionId } from "../../base/types.ts";
import { percentileOf, requestsOf, type STATUS_CLASSES, type Step, sumOf } from "./figures.ts";
import { grouped, offerKey, type SeriesPart, type TrafficPart, type TrafficQuery } from "./parts.ts";
import type { Figures, TroubledRequest } from "./rows.ts";
import { type Uptime, watchedMs } from "./uptime.ts";

export interface TrafficFigures {
  readonly requests: number;
  readonly statuses: Readonly<Record<(typeof STATUS_CLASSES)[number], number>>;
  readonly failovers: number;
  /** Responses with a status below 500 whose body broke off. Absent if there were none. */
  readonly broken?: number | undefined;
  /** Null if there were no requests. */
  readonly latency_ms: { readonly p50: DurationMs; readonly p95: DurationMs; readonly p99: DurationMs } | null;
}

interface Group extends TrafficFigures {
  readonly namespace: string;
  /** Steps without traffic are left out. `errors` are responses with a 5xx status or a broken body. */
  readonly trend: readonly { readonly at: string; readonly requests: number; readonly errors: number }[];
}

export interface Traffic {
  readonly since: string;
  readonly until: string;
  readonly step: Step;
  /** The hubs that did not answer. The requests that they counted are not included. */
  readonly missing: readonly { readonly region: RegionId; readonly hub_id: HubId }[];
  /** Hosts with `delivery: dns`, whose requests do not pass MPREG. Absent if there are none. */
  readonly uncounted?: readonly string[] | undefined;
  readonly total: TrafficFigures;
  /** Steps without traffic are left out. */
  readonly points: readonly (TrafficFigures & { readonly at: string })[];
  /** The most frequent origin comes first. */
  readonly origins: readonly { readonly from: string; readonly requests: number }[];
  readonly sites: readonly (Group & { readonly site: string })[];
  readonly services: readonly (Group & { readonly service: string })[];
  readonly clusters: readonly (Group & {
    readonly service: string;
    readonly cluster_id: ClusterId;
    readonly uptime: Uptime | null;
  })[];
}

export function trafficOf(query: TrafficQuery, all: TrafficPart, missing: Traffic["missing"]): Traffic {
  const total = sumOf(all.series);
  const ofSites = all.series.filter(({ site }) => site !== "");
  return {
    since: isoTime(query.since),
    until: isoTime(query.until),
    step: query.step,
    missing,
    ...(all.uncounted?.length && { uncounted: all.uncounted }),
    total: summary(total),
    points: grouped(all.points, ({ at }) => at).map((own) => ({ at: isoTime(own[0].at), ...summary(sumOf(own)) })),
    origins: Object.entries(total.origins)
      .map(([from, requests]) => ({ from, requests }))
      .sort((a, b) => b.requests - a.requests || (a.from < b.from ? -1 : 1)),
    sites: grouped(ofSites, ({ namespace, site }) => `${namespace} ${site}`).map((own) => {
      const [{ namespace, site }] = own;
      return { namespace, site, ...groupOf(own) };
    }),
    services: grouped(all.series, ({ namespace, service }) => `${namespace} ${service}`).map((own) => {
      const [{ namespace, service }] = own;
      return { namespace, service, ...groupOf(own) };
    }),
    clusters: shortened(clustersOf(all, query.site !== undefined), query),
  };
}

export const MOST_CLUSTERS = { failing: 100, totals: 300 } as const;

function shortened(all: Traffic["clusters"], { clusters, clusters_after = "" }: TrafficQuery): Traffic["clusters"] {
  const later = all.filter(({ cluster_id }) => cluster_id > clusters_after);
  if (!clusters) return later;
  const errors = ({ statuses, broken = 0 }: TrafficFigures): number => statuses["5xx"] + broken;
  const sorted =
    clusters === "failing"
      ? later.filter((one) => errors(one) > 0).sort((a, b) => errors(b) - errors(a))
      : later.sort((a, b) => (a.cluster_id < b.cluster_id ? -1 : 1));
  const most = MOST_CLUSTERS[clusters];
  // The next page begins after the last id, so this one needs all services of that cluster.
  const lastId = clusters === "totals" ? sorted[most - 1]?.cluster_id : undefined;
  return sorted.filter((one, at) => at < most || one.cluster_id === lastId).map((one) => ({ ...one, trend: [] }));
}

/** Lists the clusters that had requests. Unless the query is about one site, it also lists those that were only watched. */
function clustersOf({ series, uptimes }: TrafficPart, isOfSite: boolean): Traffic["clusters"] {
  const served = series.filter(({ cluster }) => cluster !== "");
  return grouped([...served, ...uptimes], offerKey).flatMap((own) => {
    const [{ namespace, service, cluster }] = own;
    const counted = own.filter((part) => "trend" in part);
    // Several hubs watch each cluster. The one that has missed the least is the best witness.
    const [uptime = null] = own
      .flatMap((part) => ("uptime" in part ? [part.uptime] : []))
      .sort((a, b) => watchedMs(b) - watchedMs(a));
    if (isOfSite && counted.length === 0) return [];
    return [{ namespace, service, cluster_id: cluster, ...groupOf(counted), uptime }];
  });
}

function groupOf(series: readonly SeriesPart[]): Omit<Group, "namespace"> {
  const steps = series.flatMap(({ trend }) => trend);
  const trend = grouped(steps, ([at]) => at).map((own) => ({
    at: isoTime(own[0][0]),
    requests: own.reduce((sum, [, requests]) => sum + requests, 0),
    errors: own.reduce((sum, [, , errors]) => sum + errors, 0),
  }));
  return { ...summary(sumOf(series)), trend };
}

function summary(figures: Figures): TrafficFigures {
  const requests = requestsOf(figures);
  const [informational = 0, successful = 0, redirected = 0, rejected = 0, failed = 0] = figures.statuses;
  const ms = (percent: number): DurationMs => percentileOf(figures, percent);
  return {
    requests,
    statuses: { "1xx": informational, "2xx": successful, "3xx": redirected, "4xx": rejected, "5xx": failed },
    failovers: figures.failovers,
    ...(figures.broken !== undefined && { broken: figures.broken }),
    latency_ms: requests === 0 ? null : { p50: ms(50), p95: ms(95), p99: ms(99) },
  };
}

export interface RecentRequests extends Pick<Traffic, "missing"> {
  readonly requests: readonly TroubledRequest[];
}

export type { ClusterUse, UseView } from "./cluster-use.ts";
