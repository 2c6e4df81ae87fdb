/**
 * Outlier detection for the clusters of one service, modelled on Envoy's. A cluster is ejected after a refused
 * connection, consecutive failures, or a failure rate clearly above the others'.
 *
 * An ejected cluster is tried last, for exponentially growing periods, until a trial request succeeds. At most half of
 * the candidates are moved back, so that a general outage does not concentrate traffic on a few.
 */
import { type Backoff, delayOf } from "../../hub-core/base/time/backoff.ts";
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import type { ClusterEnding } from "./ending.ts";
import { Tally } from "./tally.ts";

const EJECTION: Backoff = { firstMs: 2_000, longestMs: 60_000 };
/**
 * Consecutive failures that eject a cluster. A refused connection is conclusive, whereas a 503 may be brief overload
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
/** Hedging delay for a trial request, unless the cluster is normally slower than this. */
const TRIAL_HEDGE_MS: DurationMs = 250;
/** After this extra delay, a non-retryable request may run the trial, because some services receive no others. */
const UNREPEATABLE_AFTER_MS: DurationMs = 10_000;
/** How long after a response a cluster is assumed to accept connections. */
const RECENT_MS: DurationMs = 1_000;
/** Weight of the latest sample in the moving average of response times. */
const TOOK_WEIGHT = 0.2;
const MAX_CLUSTERS = 128;

interface ClusterStats {
  tally: Tally;
  consecutiveFailures: number;
  /** Moving average of the response time. */
  tookMs: DurationMs;
  /** Time of the latest response. */
  answeredAt: Millis;
  /** True if the cluster refused or repeatedly broke connections since its last successful response. */
  isDown: boolean;
  ejected: boolean;
  until: Millis;
  /** Number of recent ejections. Each lasts twice as long as the previous one. */
  ejections: number;
  /** Time of the latest trial request during the ejection. */
  triedAt: Millis | null;
}

export class Outliers {
  readonly #of = new Map<ClusterId, ClusterStats>();

  /** Moves ejected clusters to the end, sorted by the end of their ejection. */
  order<T extends { readonly cluster_id: ClusterId }>(
    candidates: readonly T[],
    mayTry: boolean,
    now: Millis,
  ): readonly T[] {
    const out = candidates.filter(({ cluster_id }) => this.#isOut(cluster_id, mayTry, now));
    if (out.length === 0) return candidates;
    const until = ({ cluster_id }: T): Millis => this.#of.get(cluster_id)?.until ?? 0;
    out.sort((a, b) => until(b) - until(a));
    const last = out.slice(0, Math.floor(candidates.length / 2)).reverse();
    return [...candidates.filter((one) => !last.includes(one)), ...last];
  }

  /**
   * Records that a request was sent. Returns its hedging delay if it is a trial of an ejected cluster, otherwise null.
   */
  asked(cluster: ClusterId, now: Millis): DurationMs | null {
    const seen = this.#of.get(cluster);
    if (!seen?.ejected) return null;
    seen.triedAt = now;
    return Math.max(TRIAL_HEDGE_MS, 2 * seen.tookMs);
  }

  isDown(cluster: ClusterId): boolean {
    return this.#of.get(cluster)?.isDown === true;
  }

  /** Whether the cluster responded very recently and has not failed since. */
  respondedRecently(cluster: ClusterId, now: Millis): boolean {
    const seen = this.#of.get(cluster);
    return seen !== undefined && !seen.ejected && seen.consecutiveFailures === 0 && now - seen.answeredAt < RECENT_MS;
  }

  /** Clusters that are down and not yet due for a trial. */
  down(mayTry: boolean, now: Millis): ClusterId[] {
    return [...this.#of].flatMap(([id, { isDown }]) => (isDown && this.#isOut(id, mayTry, now) ? [id] : []));
  }

  /** Whether the cluster hangs: it has not responded since `since`, although other clusters have. */
  isSilent(cluster: ClusterId, since: Millis): boolean {
    const heard = [...this.#of].filter(([, { answeredAt }]) => answeredAt >= since);
    return heard.length > 0 && heard.every(([id]) => id !== cluster);
  }

  /** Records an attempt's outcome and returns whether it ejects the cluster. */
  note(cluster: ClusterId, ending: ClusterEnding, now: Millis, tookMs: DurationMs = 0): boolean {
    const seen = this.#of.get(cluster) ?? this.#track(cluster);
    seen.tally.add(ending !== "answered", now);
    if (ending === "answered" || ending === "erred") seen.answeredAt = now;
    if (ending === "answered") {
      seen.consecutiveFailures = 0;
      seen.isDown = false;
      seen.tookMs += (tookMs - seen.tookMs) * TOOK_WEIGHT;
      // Only a trial ends an ejection. A request that was already in flight does not.
      if (seen.triedAt !== null) Object.assign(seen, { ejected: false, triedAt: null, tally: new Tally() });
      return false;
    }
    seen.consecutiveFailures += 1;
    if (ending === "unsent" || (ending === "broken" && seen.consecutiveFailures >= FAILURES_TO_EJECT.broken))
      seen.isDown = true;
    // Concurrent requests fail together, which must count as one ejection.
    if (seen.ejected && now < seen.until) return false;
    if (!seen.ejected && seen.consecutiveFailures < FAILURES_TO_EJECT[ending] && !this.#standsOut(seen, now))
      return false;
    const ejections = now - seen.until > EJECTION.longestMs ? 0 : seen.ejections;
    const until = now + delayOf(EJECTION, ejections);
    Object.assign(seen, { ejected: true, consecutiveFailures: 0, until, ejections: ejections + 1, triedAt: null });
    return true;
  }

  #isOut(cluster: ClusterId, mayTry: boolean, now: Millis): boolean {
    const seen = this.#of.get(cluster);
    if (!seen?.ejected) return false;
    const isBeingTried = seen.triedAt !== null && seen.triedAt >= seen.until && now - seen.triedAt < TRIAL_MS;
    return now < seen.until + (mayTry ? 0 : UNREPEATABLE_AFTER_MS) || isBeingTried;
  }

  #standsOut({ tally }: ClusterStats, now: Millis): boolean {
    const others = new Tally();
    for (const seen of this.#of.values()) if (seen.tally !== tally) others.include(seen.tally, now);
    return tally.isWorseThan(others);
  }

  #track(cluster: ClusterId): ClusterStats {
    if (this.#of.size >= MAX_CLUSTERS) this.#of.delete(this.#of.keys().next().value as ClusterId);
    const seen: ClusterStats = {
      tally: new Tally(),
      consecutiveFailures: 0,
      tookMs: 0,
      answeredAt: 0,
      isDown: false,
      ejected: false,
      until: 0,
      ejections: 0,
      triedAt: null,
    };
    this.#of.set(cluster, seen);
    return seen;
  }
}
