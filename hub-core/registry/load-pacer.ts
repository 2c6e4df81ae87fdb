/**
 * Decides when a hub publishes a changed load. Every publication wakes the other hubs, and that costs far more than one more record
 * in a frame. A hub whose clusters change their loads all the time therefore publishes them together (REG-97).
 */
import { Beat } from "../common/beat.ts";
import type { DurationMs, Millis } from "../common/types.ts";

/**
 * Batched loads are published on the full second. All hubs use the same times, so a relaying hub can combine their
 * batches.
 */
const BATCHES = new Beat(1_000);
/** A token bucket: this many changes are published at once, and one more for each `REFILL_MS`. */
export const LOAD_BURST = 8;
const REFILL_MS: DurationMs = 2_000;

export class LoadPacer {
  #tokens = LOAD_BURST;
  #countedAt: Millis = Number.NEGATIVE_INFINITY;

  /** Counts one change, and returns the time at which to publish it. */
  schedule(now: Millis): Millis {
    const tokens = Math.min(LOAD_BURST, this.#tokens + (now - this.#countedAt) / REFILL_MS);
    // A batched change also costs a token. Otherwise the bucket would refill, and a busy hub would send single loads
    // between its batches.
    this.#tokens = Math.max(0, tokens - 1);
    this.#countedAt = now;
    return tokens >= 1 ? now : BATCHES.from(now);
  }
}
