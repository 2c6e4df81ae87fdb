/**
 * Hybrid logical clock (Kulkarni 2014). Its timestamps stay close to the wall clock and exceed every timestamp issued
 * or seen. A timestamp is one integer (milliseconds × 1,024 + counter), which stays exact until the year 2248.
 */
import type { DurationMs, Millis } from "../../../base/types.ts";

/** Timestamps per millisecond. If they run out, the counter carries into the next millisecond. */
const PER_MS = 1_024;

export type Stamp = number;

export function stampAt(ms: Millis): Stamp {
  return Math.floor(ms) * PER_MS;
}

export function millisOf(stamp: Stamp): Millis {
  return Math.floor(stamp / PER_MS);
}

export class HybridLogicalClock {
  #last: Stamp = 0;

  /** The highest stamp issued or seen. */
  get last(): Stamp {
    return this.#last;
  }

  /** Issues a timestamp that exceeds all earlier ones and is not behind the wall clock. */
  tick(wall: Millis): Stamp {
    this.#last = Math.max(this.#last + 1, stampAt(wall));
    return this.#last;
  }

  /** Advances the clock to a received timestamp. The caller must leave out timestamps that are too far ahead. */
  observe(stamp: Stamp): void {
    this.#last = Math.max(this.#last, stamp);
  }

  /** By how much the next stamp would be ahead of the wall clock. */
  aheadOf(wall: Millis): DurationMs {
    return Math.max(0, millisOf(this.#last + 1) - wall);
  }
}
