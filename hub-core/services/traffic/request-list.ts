/** The recent requests that failed, were retried or were slow, in an isolate or a hub (TRAFFIC-20). */

import type { Drops } from "../../base/telemetry/drops.ts";
import { isListed } from "../namespace-filter.ts";
import type { TrafficPart, TrafficQuery } from "./parts.ts";
import type { TroubledRequest } from "./rows.ts";

export interface RequestQuery extends Pick<TrafficQuery, "namespace" | "service" | "cluster" | "site" | "within"> {
  /** The id or its beginning, in any letter case. */
  readonly id?: string | undefined;
  readonly kind?: TroubledRequest["kind"] | undefined;
  readonly since?: number | undefined;
  readonly limit: number;
}

export interface RequestsPart extends Pick<TrafficPart, "hubs" | "departed"> {
  readonly requests: readonly TroubledRequest[];
}

interface Group {
  size: number;
  readonly entries: { readonly request: TroubledRequest; readonly size: number }[];
}

/**
 * A full list drops the oldest request of the service and kind that take the most room. Neither long polls nor another
 * service's outage can therefore displace a rare error.
 */
export class RequestList {
  readonly #groups = new Map<string, Group>();
  readonly #maxSize: number;
  readonly #drops: Drops | undefined;
  #size = 0;

  /** The size is the length of the requests' JSON. */
  constructor(maxSize: number, drops?: Drops) {
    this.#drops = drops;
    this.#maxSize = maxSize;
  }

  get isEmpty(): boolean {
    return this.#size === 0;
  }

  add(request: TroubledRequest): void {
    // A Worker may take a service's name from its visitor, who could otherwise make any number of groups.
    const service = request.reason.includes("(service_unknown:") ? "" : request.service;
    const key = `${request.namespace} ${service} ${request.kind}`;
    const group = this.#groups.get(key) ?? { size: 0, entries: [] };
    const size = JSON.stringify(request).length;
    this.#groups.set(key, group);
    group.entries.push({ request, size });
    group.size += size;
    this.#size += size;
    while (this.#size > this.#maxSize) this.#dropOne();
  }

  all(): TroubledRequest[] {
    return [...this.#groups.values()].flatMap(({ entries }) => entries.map(({ request }) => request));
  }

  take(): TroubledRequest[] {
    const all = this.all();
    this.#groups.clear();
    this.#size = 0;
    return all;
  }

  #dropOne(): void {
    this.#drops?.dropped("troubled_requests");
    const [key, group] = [...this.#groups].reduce((most, next) => (next[1].size > most[1].size ? next : most));
    const size = group.entries.shift()?.size ?? 0;
    group.size -= size;
    this.#size -= size;
    if (group.size === 0) this.#groups.delete(key);
  }
}

/** The newest requests that match. A request may be reported while it waits and again later, and the last report counts. */
export function selected(requests: readonly TroubledRequest[], query: RequestQuery): TroubledRequest[] {
  const rank = ({ took_ms, kind }: TroubledRequest): number => took_ms + (kind === "failed" ? 0.5 : 0);
  const reports = requests.toSorted((a, b) => rank(a) - rank(b));
  const last = new Map(reports.map((one) => [`${one.at} ${one.id} ${one.service} ${one.path}`, one]));
  const found = [...last.values()].filter((request) => matches(request, query));
  return found.sort((a, b) => (a.at < b.at ? 1 : -1)).slice(0, query.limit);
}

function matches(request: TroubledRequest, query: RequestQuery): boolean {
  const { site = request.host, cluster, id = "", since = 0 } = query;
  return (
    (["service", "kind"] as const).every((name) => (query[name] ?? request[name]) === request[name]) &&
    (site.startsWith("*.") ? request.host.endsWith(site.slice(1)) : site === request.host) &&
    (cluster === undefined || request.attempts.some(({ cluster_id }) => cluster_id === cluster)) &&
    request.id.toLowerCase().startsWith(id.toLowerCase()) &&
    Date.parse(request.at) >= since &&
    isListed(request.namespace, query)
  );
}
