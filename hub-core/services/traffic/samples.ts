/** Single attempts, from which hubs judge endpoints and versions. They hold hashes instead of paths and addresses. */
import type { ClusterId, DurationMs, Millis } from "../../base/types.ts";

/**
 * - `served`: the response began with a status below 400, and its body did not fail.
 * - `refused`: a status that depends on the request, such as 404.
 * - `failed`: a 5xx, or a connection error.
 * - `cut`: the body broke off, or stalled before its declared length.
 * - `waiting`: there is no response yet. A later sample with the same id replaces this one.
 * - `unanswered`: the visitor or the proxy gave up, or a body of unknown length stalled.
 */
export const RESULTS = ["served", "refused", "failed", "cut", "waiting", "unanswered"] as const;

export interface EndpointName {
  readonly namespace: string;
  readonly service: string;
  readonly cluster: ClusterId;
  /** The hash of the endpoint's URL. */
  readonly endpoint: number;
}

export interface Sample extends EndpointName {
  readonly id: number;
  /** The start of the attempt. */
  readonly at: Millis;
  readonly visitor: number;
  readonly page: number;
  /** Equal for requests that the same code probably handles, such as `GET /item/1` and `GET /item/2`. */
  readonly kind: number;
  /** A browser asked for a document, so this is no long poll. */
  readonly isDocument: boolean;
  /** Another endpoint has had the request before. */
  readonly isRepeat: boolean;
  /** The response had begun, so that no peer could have repeated the request. A `cut` one always had. */
  readonly isInBody?: boolean | undefined;
  readonly result: (typeof RESULTS)[number];
  /** How long the visitor has waited. */
  readonly ms: DurationMs;
}

/** The kinds of writes are this number or higher, and those of reads are lower. */
export const FIRST_WRITE_KIND = 2 ** 31;

export function isWrite(kind: number): boolean {
  return kind >= FIRST_WRITE_KIND;
}

/** A request can be slow from this time on. It is first reported as waiting then. */
export const LATE_MS: DurationMs = 1_000;
/** A request that still waits is reported again after each of these times, because its Worker may end without a sign. */
export const WAITING_MARKS_MS = [2_000, 8_000, 20_000, 60_000] as const;
/** A response is slow if it takes this many times as long as is usual for its kind. */
export const SLOW_FACTOR = 3;
/** The most samples in a batch. The service that has most loses its oldest. */
export const MAX_SAMPLES = 128;

/** The hubs' suspicion or verdict about an endpoint, as edges and site Workers get it. */
export interface Caution extends EndpointName {
  /** A `suspect` keeps its sessions, but gets no new visitors. */
  readonly state: "suspect" | "failing" | "ejected" | "returning";
  readonly changedAt: Millis;
  /** Kinds of requests that have failed, and that are no long polls. */
  readonly kinds: readonly number[];
  /** It fails nearly all requests of these kinds, so even a visitor with a session loses little by trying a peer. */
  readonly failsAll?: boolean;
  /** The share of its new visitors that it keeps, from 0 to 1. Absent while it is `failing`, because it then keeps all. */
  readonly share?: number;
  /** The share of the repeatable reads that test it. Absent once it has shown that it works with fewer visitors. */
  readonly trials?: number;
  /** The visitors that it does not keep go to its next two peers, because one may be too small or no better. */
  readonly spreads?: boolean;
  /** Hedges would only add to the service's load. */
  readonly isOverloaded?: boolean;
}

/** The usual durations of a service whose requests are not all quick. A quiet isolate could not learn them itself. */
export interface UsualTimes extends Pick<EndpointName, "namespace" | "service"> {
  /** The median. It is 0 if that is short. */
  readonly ms: DurationMs;
  /** The kinds that take much longer, such as long polls and exports. */
  readonly slowKinds: readonly number[];
  /** `ms` is longer than it used to be, and the peers of a slow endpoint have proved no better. */
  readonly areAllSlow?: boolean;
}

/** All that a hub has learned from samples, as it travels with each update of a catalog. */
export interface Findings {
  readonly cautions?: readonly Caution[] | undefined;
  /** Absent until a hub has answered, and for a service that hubs do not judge. */
  readonly usual_times?: readonly UsualTimes[] | undefined;
}

/** The share of new visitors that a `returning` endpoint gets rises over this time. */
export const RETURN_MS: DurationMs = 15_000;
/** A suspicion ends this long after its last failure. */
export const SUSPICION_MS: DurationMs = 120_000;

/** Names the ejected endpoints. A stored copy is written again when they change, but not for a share or a suspicion. */
export function ejectionsIn({ cautions = [] }: Findings): string {
  const ejected = cautions.filter(({ state }) => state === "ejected");
  return ejected
    .map(({ service, cluster, endpoint }) => `${service} ${cluster} ${endpoint}`)
    .sort()
    .join();
}
