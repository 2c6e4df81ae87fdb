/** Groups refusals into episodes, so that a flood causes one line in the log (LOAD-9). */
import type { DurationMs, Millis } from "../types.ts";

/** Longer than the time that an edge takes to report its counts. */
export const EPISODE_ENDS_AFTER_MS: DurationMs = 15_000;

export class Episodes {
  #refusedAt: Millis = Number.NEGATIVE_INFINITY;

  /** Notes a refusal. Returns true if it is the first of its episode. */
  begins(now: Millis): boolean {
    const isFirst = Math.abs(now - this.#refusedAt) > EPISODE_ENDS_AFTER_MS;
    this.#refusedAt = now;
    return isFirst;
  }
}
