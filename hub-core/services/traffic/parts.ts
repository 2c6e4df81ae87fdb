/** A traffic query, and the partial result that each hub returns for it. Partial results are combined by concatenation. */

import type { ClusterId, HubId, Millis } from "../../base/types.ts";
import type { Declaration } from "../declaration/declaration.ts";
import { isListed, type NamespaceFilter } from "../namespace-filter.ts";
import { errorsOf, requestsOf, type Step, startOf, sumOf } from "./figures.ts";
import type { Figures, Offer, Series, Span, TrafficRow } from "./rows.ts";
import { keyOf } from "./table.ts";
import { type Uptime, uptimeOf } from "./uptime.ts";

export interface TrafficQuery extends NamespaceFilter {
  /** Both are the start of a step, and `until` is excluded. */
  readonly since: Millis;
  readonly until: Millis;
  readonly step: Step;
  readonly service?: string | undefined;
  readonly site?: string | undefined;
  readonly cluster?: ClusterId | undefined;
  /** Shortens the list of clusters. With `failing`, hubs read no uptime. */
  readonly clusters?: "failing" | "totals" | undefined;
  readonly clusters_after?: ClusterId | undefined;
}

/** The core's answer to a query. The runner completes it with the stored rows. */
export interface Unstored extends Pick<TrafficPart, "departed" | "uncounted"> {
  /** The query with the caller's namespaces. */
  readonly query: TrafficQuery;
  /** All hosts of the site that the query names, because each may have been the first one. */
  readonly hosts: readonly string[] | null;
  readonly rows: readonly TrafficRow[];
}

export interface SeriesPart extends Series, Figures {
  readonly trend: readonly (readonly [at: Millis, requests: number, errors: number])[];
}

export interface TrafficPart {
  readonly hubs: readonly HubId[];
  /** The hubs that left before the period began. They have nothing to add, so they are not missing. */
  readonly departed: readonly HubId[];
  /** The hosts with `delivery: dns` that the query is about. Absent if there are none. */
  readonly uncounted?: readonly string[] | undefined;
  readonly series: readonly SeriesPart[];
  readonly points: readonly (Figures & { readonly at: Millis })[];
  readonly uptimes: readonly (Offer & { readonly uptime: Uptime })[];
}

/** A hub serves nothing else while it reads, so it refuses a query for more rows. */
export const MAX_ROWS_READ = 10_000;

export function isOfferOf(query: TrafficQuery, { namespace, service, cluster }: Offer): boolean {
  return isListed(namespace, query) && service === (query.service ?? service) && cluster === (query.cluster ?? cluster);
}

export function uncountedIn({ namespace, sites, services }: Declaration, query: TrafficQuery): string[] {
  return sites.flatMap(({ hosts, delivery, service = "" }) => {
    if (delivery !== "dns" || (query.site !== undefined && !hosts.includes(query.site))) return [];
    const clusters = services.find(({ name }) => name === service)?.clusters ?? [];
    return clusters.some(({ id }) => isOfferOf(query, { namespace, service, cluster: id })) ? hosts : [];
  });
}

/** `spans` are sorted with the newest first. */
export function partOf(
  hub: HubId,
  { query: { since, until, step }, rows, departed, uncounted }: Omit<Unstored, "hosts">,
  spans: readonly Span[],
  now: Millis,
): TrafficPart {
  return {
    hubs: [hub],
    departed,
    ...(uncounted?.length && { uncounted }),
    series: grouped(rows, keyOf).map((own) => {
      const [{ namespace, service, site, cluster }] = own;
      const trend = own.map((row) => [startOf(step, row.at), requestsOf(row), errorsOf(row)] as const);
      return { namespace, service, site, cluster, ...sumOf(own), trend };
    }),
    points: grouped(rows, ({ at }) => startOf(step, at)).map((own) => ({
      at: startOf(step, own[0].at),
      ...sumOf(own),
    })),
    uptimes: grouped(spans, offerKey).map((own) => {
      const [{ namespace, service, cluster }] = own;
      return { namespace, service, cluster, uptime: uptimeOf(own, since, Math.min(until, now)) };
    }),
  };
}

export function combined(parts: readonly TrafficPart[]): TrafficPart {
  return {
    hubs: parts.flatMap(({ hubs }) => hubs),
    departed: [...new Set(parts.flatMap(({ departed }) => departed))],
    uncounted: [...new Set(parts.flatMap(({ uncounted = [] }) => uncounted))],
    series: parts.flatMap(({ series }) => series),
    points: parts.flatMap(({ points }) => points),
    uptimes: parts.flatMap(({ uptimes }) => uptimes),
  };
}

export function offerKey({ namespace, service, cluster }: Offer): string {
  return `${namespace} ${service} ${cluster}`;
}

/** The groups of items with equal keys, in the order of the keys. */
export function grouped<T>(items: readonly T[], key: (item: T) => string | number): [T, ...T[]][] {
  return [...Map.groupBy(items, key)].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, group]) => group as [T, ...T[]]);
}
