/**
 * Tracks the fastest response time of each cluster and periodically reports it. It is an upper bound on the round-trip
 * time, which corrects hubs whose estimate is higher.
 */
import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";

const EVERY_MS: DurationMs = 60_000;
/** Minimum number of samples, because the first ones may include connection setup. */
const LEAST_ANSWERS = 8;
const MAX_CLUSTERS = 64;

export interface LatencyBound {
  readonly to: ClusterId;
  readonly rttMs: DurationMs;
}

/** The fastest response time that this isolate has seen from each cluster. */
export class LatencyBounds {
  #of = new Map<ClusterId, { leastMs: DurationMs; answers: number }>();
  #reportedAt: Millis | null = null;

  /** Records a response time. Returns the bounds to report once per interval, and an empty list otherwise. */
  answered(cluster: ClusterId, tookMs: DurationMs, now: Millis): readonly LatencyBound[] {
    this.#reportedAt ??= now;
    const seen = this.#of.get(cluster);
    if (seen) {
      seen.answers += 1;
      if (tookMs < seen.leastMs) seen.leastMs = tookMs;
    } else if (this.#of.size < MAX_CLUSTERS) this.#of.set(cluster, { leastMs: tookMs, answers: 1 });
    if (now - this.#reportedAt < EVERY_MS) return [];
    const known = [...this.#of].filter(([, { answers }]) => answers >= LEAST_ANSWERS);
    this.#reportedAt = now;
    this.#of = new Map();
    // Report at least 1 ms, because the runtime's coarse clock can measure 0.
    return known.map(([to, { leastMs }]) => ({ to, rttMs: Math.max(1, leastMs) }));
  }
}
