/**
 * Outlier detection for the endpoints of one service, modelled on Envoy's. An endpoint is ejected after a refused
 * connection, consecutive failures, or a failure rate clearly above the others'.
 *
 * An ejected endpoint is tried last, for exponentially growing periods, until a trial request succeeds. A visitor's
 * failure counts only if the fault is evidently the endpoint's, and not that of one route.
 */

import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import { type Backoff, delayOf } from "../../hub-core/base/time/backoff.ts";
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import { firstNameOf, lastNameOf } from "../../hub-core/services/traffic/kinds.ts";
import { isWrite } from "../../hub-core/services/traffic/samples.ts";
import type { ClusterEnding } from "./ending.ts";

const EJECTION: Backoff = { firstMs: 2_000, longestMs: 60_000 };
/**
 * Consecutive failures that eject an endpoint. A refused connection is conclusive, whereas a 503 may be brief overload
 * and a 500 may be caused by the client.
 */
const FAILURES_TO_EJECT: Readonly<Record<Exclude<ClusterEnding, "answered">, number>> = {
  unsent: 1,
  broken: 3,
  failed: 3,
  erred: 5,
  late: 5,
};
/** If a trial request takes longer than this, another request may start a new trial. */
const TRIAL_MS: DurationMs = 5_000;
/** Hedging delay for a trial request, unless the endpoint is normally slower than this. */
const TRIAL_HEDGE_MS: DurationMs = 250;
/** After this extra delay, a non-retryable request may run the trial, because some services receive no others. */
const UNREPEATABLE_AFTER_MS: DurationMs = 10_000;
/** How long after a response an endpoint is assumed to accept connections. */
const RECENT_MS: DurationMs = 1_000;
/** Weight of the latest sample in the moving average of response times. */
const TOOK_WEIGHT = 0.2;
/** A visitor who types into a search field also leaves one request after the other, but not for this long. */
const HANGS_AFTER_MS: DurationMs = 4_000;
/** A client that waits this long for the same page again and again may be ending its own long polls. */
const LEAST_POLL_MS: DurationMs = 8_000;
/** Failure rates are compared from this many requests on, and must differ by both margins. */
const RATES = { halfLifeMs: 10_000, leastRequests: 20, leastDifference: 0.1, standardErrors: 3 };
/** Fewer visitors may cause their failures themselves, so their ejection applies only to them. */
const LEAST_VISITORS = 3;
/** An endpoint that has failed a route within this time is no proof that the route works elsewhere. */
const UNRELIABLE_MS: DurationMs = 30_000;
const MAX_ROUTES = 32;
const MAX_ENDPOINTS = 1_024;

interface EndpointStats {
  requests: number;
  bad: number;
  consecutiveFailures: number;
  /** Moving average of the response time. */
  tookMs: DurationMs;
  /** Time of the latest response. */
  answeredAt: Millis;
  /** True if the endpoint refused or repeatedly broke connections since its last successful response. */
  isDown: boolean;
  /** True if its latest request has ended in a way that a check would probably see too. */
  mayFailCheck: boolean;
  /** True if it refused a connection since its last response. Unlike a broken one, no page can cause that. */
  isRefusing: boolean;
  /** The first request that its client has left since the latest response. */
  left?: { readonly at: Millis; readonly page: string | undefined };
  /** When the endpoint has last served and failed each kind of request. */
  readonly servedAt: BoundedMap<number, Millis>;
  readonly failedAt: BoundedMap<number, Millis>;
  /** The names that all failures since its last success have in their paths. Null is a name in which they differ. */
  failing?: { readonly first: number | null; readonly last: number | null } | undefined;
  failedVisitor?: string | undefined;
  /** The visitors of the consecutive failures. Null once those count for all. */
  blamed: string[] | null;
  /** Time of the latest answer to a probe. */
  aliveAt: Millis;
  ejected: boolean;
  until: Millis;
  /** Number of recent ejections. Each lasts twice as long as the previous one. */
  ejections: number;
  /** Time of the latest trial request during the ejection. */
  triedAt: Millis | null;
}

/** An endpoint, or without a URL a whole cluster. */
interface Named {
  readonly cluster_id: ClusterId;
  readonly url?: string;
}

export function keyOf({ cluster_id, url }: Named): string {
  return url === undefined ? cluster_id : `${cluster_id} ${url}`;
}

export function isSameEndpoint(a: Named, b: Named): boolean {
  return a.cluster_id === b.cluster_id && a.url === b.url;
}

function concerns({ blamed }: EndpointStats, visitor: string | undefined): boolean {
  return blamed === null || visitor === undefined || blamed.includes(visitor);
}

/** The facts that the caller knows about a request. */
export interface Circumstances {
  readonly page?: string | undefined;
  /** The route, by `kindOf`. Without it, every failure counts against the endpoint. */
  readonly kind?: number | undefined;
  /** Undefined if requests cannot be told apart by their visitors. */
  readonly visitor?: string | undefined;
  /** With false, only a refused connection ejects. */
  readonly mayEject?: boolean;
}

/** Endpoints are named by `keyOf`. */
export class Outliers {
  /** Spares a healthy service the look-up of each candidate. */
  #hasEjected = false;
  #agedAt: Millis = 0;
  readonly #of = new BoundedMap<string, EndpointStats>(MAX_ENDPOINTS);

  /** Moves ejected endpoints to the end. They keep their order, so that a general outage moves nobody. */
  order<T extends Named>(candidates: readonly T[], mayTry: boolean, now: Millis, visitor?: string): readonly T[] {
    if (!this.#hasEjected) return candidates;
    const isOut = (one: T): number => Number(this.isOut(keyOf(one), mayTry, now, visitor));
    return candidates.toSorted((a, b) => isOut(a) - isOut(b));
  }

  /**
   * Records that a request was sent. Returns its hedging delay if it is a trial of an ejected endpoint, otherwise null.
   */
  asked(endpoint: string, now: Millis, visitor?: string): DurationMs | null {
    const seen = this.#of.get(endpoint);
    if (!seen?.ejected || !concerns(seen, visitor)) return null;
    seen.triedAt = now;
    return Math.max(TRIAL_HEDGE_MS, 2 * seen.tookMs);
  }

  /** A request that has not reached the endpoint was no trial. */
  bypassed(endpoint: string): void {
    const seen = this.#of.get(endpoint);
    if (seen) seen.triedAt = null;
  }

  mayFailCheck(endpoint: string): boolean {
    return this.#of.get(endpoint)?.mayFailCheck === true;
  }

  isRefusing(endpoint: string): boolean {
    return this.#of.get(endpoint)?.isRefusing === true;
  }

  isDown(endpoint: string): boolean {
    return this.#of.get(endpoint)?.isDown === true;
  }

  /** Whether the endpoint responded very recently and has not failed since. */
  respondedRecently(endpoint: string, now: Millis): boolean {
    const seen = this.#of.get(endpoint);
    return seen !== undefined && !seen.ejected && seen.consecutiveFailures === 0 && now - seen.answeredAt < RECENT_MS;
  }

  hasRespondedSince(endpoint: string, since: Millis): boolean {
    const { answeredAt = 0, aliveAt = 0 } = this.#of.get(endpoint) ?? {};
    return Math.max(answeredAt, aliveAt) >= since;
  }

  noteProbeAnswered(endpoint: string, now: Millis): void {
    (this.#of.get(endpoint) ?? this.#track(endpoint)).aliveAt = now;
  }

  /** Clusters whose known endpoints are all down and not yet due for a trial. */
  down(mayTry: boolean, now: Millis, visitor?: string): ClusterId[] {
    const clusters = new Map<ClusterId, boolean>();
    for (const [key, { isDown }] of this.#of) {
      const [id = ""] = key.split(" ", 1);
      clusters.set(id, clusters.get(id) !== false && isDown && this.isOut(key, mayTry, now, visitor));
    }
    return [...clusters].flatMap(([id, isDown]) => (isDown ? [id] : []));
  }

  /** Whether the endpoint hangs: it has not responded since `since`, although other endpoints have. */
  isSilent(endpoint: string, since: Millis): boolean {
    const heard = [...this.#of].filter(([, { answeredAt }]) => answeredAt >= since);
    return heard.length > 0 && heard.every(([id]) => id !== endpoint);
  }

  /** Records that a client has left without a response. Returns whether the endpoint hangs, so that this is a failure. */
  noteLeft(endpoint: string, askedAt: Millis, now: Millis, page?: string): boolean {
    const seen = this.#of.get(endpoint) ?? this.#track(endpoint);
    if (now - askedAt <= seen.tookMs) return false;
    if (!seen.left || seen.left.at < seen.answeredAt) seen.left = { at: now, page };
    return askedAt - seen.left.at >= HANGS_AFTER_MS && (now - askedAt < LEAST_POLL_MS || page !== seen.left.page);
  }

  /** Records an attempt's outcome and returns whether it ejects the endpoint. */
  note(
    endpoint: string,
    ending: ClusterEnding,
    now: Millis,
    tookMs: DurationMs = 0,
    { kind, visitor, mayEject = true }: Circumstances = {},
  ): boolean {
    const seen = this.#of.get(endpoint) ?? this.#track(endpoint);
    if (now - this.#agedAt >= RATES.halfLifeMs) this.#age(now);
    const isRepeated = ending !== "answered" && visitor !== undefined && visitor === seen.failedVisitor;
    seen.requests += Number(!isRepeated);
    seen.bad += Number(!isRepeated && ending !== "answered");
    if (ending === "answered" || ending === "erred") seen.answeredAt = now;
    seen.mayFailCheck = ending === "failed" || ending === "broken" || ending === "late";
    if (ending !== "broken" && ending !== "late") seen.isRefusing = ending === "unsent";
    if (ending === "answered") {
      seen.consecutiveFailures = 0;
      seen.isDown = false;
      if (kind !== undefined) seen.servedAt.renew(kind, now);
      seen.failing = undefined;
      seen.tookMs += (tookMs - seen.tookMs) * TOOK_WEIGHT;
      // Only a trial ends an ejection. A request that was already in flight does not.
      if (seen.triedAt !== null || (seen.ejected && seen.blamed !== null && now >= seen.until))
        Object.assign(seen, { ejected: false, triedAt: null, requests: 0, bad: 0 });
      if (!seen.ejected && seen.blamed?.length !== 0) seen.blamed = [];
      return false;
    }
    seen.consecutiveFailures += 1;
    if (ending === "unsent" || (ending === "broken" && seen.consecutiveFailures >= FAILURES_TO_EJECT.broken))
      seen.isDown = true;
    const isOwnFault = kind === undefined || this.#noteFailedRoute(seen, kind, ending, now);
    seen.failedVisitor = visitor;
    if (visitor !== undefined && seen.blamed?.includes(visitor) === false) seen.blamed.push(visitor);
    const standsOut = this.#standsOut(seen);
    if (visitor === undefined || ending === "unsent" || standsOut || seen.blamed?.length === LEAST_VISITORS)
      seen.blamed = null;
    if (ending !== "unsent" && !seen.ejected && !(isOwnFault && mayEject)) return false;
    // Concurrent requests fail together, which must count as one ejection.
    if (seen.ejected && now < seen.until) return false;
    if (!seen.ejected && seen.consecutiveFailures < FAILURES_TO_EJECT[ending] && !standsOut) return false;
    const ejections = now - seen.until > EJECTION.longestMs ? 0 : seen.ejections;
    this.#hasEjected = true;
    const until = now + delayOf(EJECTION, ejections);
    Object.assign(seen, { ejected: true, consecutiveFailures: 0, until, ejections: ejections + 1, triedAt: null });
    return true;
  }

  /** Whether the endpoint is ejected and not yet due for a trial. */
  isOut(endpoint: string, mayTry: boolean, now: Millis, visitor?: string): boolean {
    const seen = this.#of.get(endpoint);
    if (!seen?.ejected || !concerns(seen, visitor)) return false;
    const isBeingTried = seen.triedAt !== null && seen.triedAt >= seen.until && now - seen.triedAt < TRIAL_MS;
    return now < seen.until + (mayTry ? 0 : UNREPEATABLE_AFTER_MS) || isBeingTried;
  }

  /** Returns whether the fault is the endpoint's, because several routes fail there or the route works elsewhere. */
  #noteFailedRoute(seen: EndpointStats, kind: number, ending: ClusterEnding, now: Millis): boolean {
    const { servedAt, failedAt } = seen;
    const since = failedAt.get(kind) ?? Infinity;
    failedAt.renew(kind, now);
    const names = { first: firstNameOf(kind), last: lastNameOf(kind) };
    const { first, last } = seen.failing ?? names;
    seen.failing = { first: first === names.first ? first : null, last: last === names.last ? last : null };
    if (seen.failing.first === null && seen.failing.last === null) return true;
    // A service may have only one route. Its reads are worth a try elsewhere, but its writes may need their session.
    if (servedAt.size === 1 && servedAt.has(kind) && !isWrite(kind)) return true;
    // One page can fail or crash its worker while all others work.
    if (ending === "erred" || ending === "broken") return false;
    const servesIt = (other: EndpointStats): boolean =>
      (other.servedAt.get(kind) ?? -Infinity) >= Math.max(since, now - UNRELIABLE_MS) &&
      now - (other.failedAt.get(kind) ?? -Infinity) > UNRELIABLE_MS;
    return this.#of.values().some(servesIt);
  }

  /** Whether the endpoint fails significantly more often than the others (two-proportion z-test). */
  #standsOut({ requests, bad }: EndpointStats): boolean {
    let there = -requests;
    let badThere = -bad;
    for (const seen of this.#of.values()) [there, badThere] = [there + seen.requests, badThere + seen.bad];
    if (Math.min(requests, there) < RATES.leastRequests) return false;
    const share = (bad + badThere) / (requests + there);
    const error = Math.sqrt(share * (1 - share) * (1 / requests + 1 / there));
    return bad / requests - badThere / there > Math.max(RATES.leastDifference, RATES.standardErrors * error);
  }

  #age(now: Millis): void {
    const left = 2 ** -Math.floor((now - this.#agedAt) / RATES.halfLifeMs);
    for (const seen of this.#of.values()) Object.assign(seen, { requests: seen.requests * left, bad: seen.bad * left });
    this.#agedAt = now;
  }

  #track(endpoint: string): EndpointStats {
    const seen: EndpointStats = {
      requests: 0,
      bad: 0,
      consecutiveFailures: 0,
      tookMs: 0,
      answeredAt: 0,
      isDown: false,
      mayFailCheck: false,
      isRefusing: false,
      servedAt: new BoundedMap(MAX_ROUTES),
      failedAt: new BoundedMap(MAX_ROUTES),
      blamed: [],
      aliveAt: 0,
      ejected: false,
      until: 0,
      ejections: 0,
      triedAt: null,
    };
    this.#of.set(endpoint, seen);
    return seen;
  }
}
