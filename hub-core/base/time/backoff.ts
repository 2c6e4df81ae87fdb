/** Exponential back-off, for everything in the project that waits longer after each failure. */
import type { DurationMs } from "../types.ts";

/** The delay doubles with each failure, from `firstMs` up to `longestMs`. */
export interface Backoff {
  readonly firstMs: DurationMs;
  readonly longestMs: DurationMs;
}

/** The delay for a caller that has already waited `waits` times. */
export function delayOf({ firstMs, longestMs }: Backoff, waits: number): DurationMs {
  // After a long outage the power is Infinity, which the minimum still bounds.
  return Math.min(longestMs, firstMs * 2 ** waits);
}

/**
 * A delay between half of `ms` and `ms`, so that callers that failed together do not retry together. `chance` is a
 * random number from 0 to 1.
 */
export function withJitter(ms: DurationMs, chance: number): DurationMs {
  return ms * (0.5 + chance / 2);
}
