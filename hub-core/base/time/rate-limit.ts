/**
 * A token bucket per caller, implemented as the generic cell rate algorithm (ITU-T I.371). The only state per caller is
 * the time at which its bucket will be full again.
 */

import { BoundedMap } from "../bounded-map.ts";
import type { Drops } from "../telemetry/drops.ts";
import type { DurationMs, Millis } from "../types.ts";

/**
 * Maximum number of tracked callers. The least recently seen is evicted. Rejected calls count as seen, so a throttled
 * caller stays tracked.
 */
export const MAX_CALLERS = 1_024;

export interface RateLimitOptions {
  /** The refill rate. It is a function because the limit can change at runtime. */
  readonly perSecond: () => number;
  /** Bucket size, expressed as the time that an empty bucket takes to refill. */
  readonly burstMs: DurationMs;
  readonly drops?: Drops;
}

export class RateLimit {
  readonly #o: RateLimitOptions;
  /** When each caller's bucket will be full, least recently seen caller first. */
  readonly #fullAt = new BoundedMap<string, Millis>(MAX_CALLERS, () => this.#o.drops?.dropped("callers"));

  constructor(options: RateLimitOptions) {
    this.#o = options;
  }

  /** Returns null if a token was taken, otherwise the time at which the next one is available. */
  take(caller: string, now: Millis): Millis | null {
    const { burstMs } = this.#o;
    const before = Math.max(now, this.#fullAt.get(caller) ?? now);
    const after = before + 1_000 / this.#o.perSecond();
    const isTaken = after <= now + burstMs;
    this.#fullAt.renew(caller, isTaken ? after : before);
    return isTaken ? null : after - burstMs;
  }

  /** Removes full buckets, which are equivalent to absent ones. Returns the number removed. */
  cleanUp(now: Millis): number {
    const before = this.#fullAt.size;
    for (const [caller, fullAt] of this.#fullAt) if (fullAt <= now) this.#fullAt.delete(caller);
    return before - this.#fullAt.size;
  }

  /** Returns the largest used fraction of any caller's bucket, from 0 to 1. */
  used(now: Millis): number {
    let latest = now;
    for (const fullAt of this.#fullAt.values()) latest = Math.max(latest, fullAt);
    return (latest - now) / this.#o.burstMs;
  }
}
