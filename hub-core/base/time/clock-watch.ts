/** Notices when the wall clock is set back, which makes every remembered time and deadline lie in the future. */
import type { DurationMs, Millis } from "../types.ts";

/** A smaller step only delays timers, by less than the pause that every profile tolerates. */
export const TOLERATED_STEP_MS: DurationMs = 2_000;

export class ClockWatch {
  #latest: Millis = Number.NEGATIVE_INFINITY;

  /** Returns true once for each step back. */
  hasSteppedBack(now: Millis): boolean {
    const hasStepped = now < this.#latest - TOLERATED_STEP_MS;
    if (hasStepped || now > this.#latest) this.#latest = now;
    return hasStepped;
  }
}
