/**
 * The least that answers of each cluster took from here. An answer takes no less than its way, so where the hubs expect a longer one they
 * are wrong. Told every so often, while clients come.
 */
import type { ClusterId, DurationMs, Millis } from "../../hub-core/common/types.ts";

const EVERY_MS: DurationMs = 60_000;
/** The first may have paid for a connection. */
const LEAST_ANSWERS = 8;
const MAX_CLUSTERS = 64;

export interface Way {
  readonly to: ClusterId;
  readonly rttMs: DurationMs;
}

/** One instance per isolate. */
export class Ways {
  #of = new Map<ClusterId, { leastMs: DurationMs; answers: number }>();
  #toldAt: Millis | null = null;

  /** @returns what there is to tell, when it is time. */
  answered(cluster: ClusterId, tookMs: DurationMs, now: Millis): readonly Way[] {
    this.#toldAt ??= now;
    const seen = this.#of.get(cluster);
    if (seen) {
      seen.answers += 1;
      if (tookMs < seen.leastMs) seen.leastMs = tookMs;
    } else if (this.#of.size < MAX_CLUSTERS) this.#of.set(cluster, { leastMs: tookMs, answers: 1 });
    if (now - this.#toldAt < EVERY_MS) return [];
    const known = [...this.#of].filter(([, { answers }]) => answers >= LEAST_ANSWERS);
    this.#toldAt = now;
    this.#of = new Map();
    // A clock that stands still within a request, or moves in whole milliseconds, measures no less than one.
    return known.map(([to, { leastMs }]) => ({ to, rttMs: Math.max(1, leastMs) }));
  }
}
