/**
 * Decides when a hub publishes a changed load. Every publication wakes the other hubs, and that costs far more than one more record
 * in a frame. A hub whose clusters change their loads all the time therefore publishes them together (REG-97).
 */
import { Beat } from "../../../base/time/beat.ts";
import type { DurationMs, Millis } from "../../../base/types.ts";

/**
 * Batched loads are published on the full second. All hubs use the same times, so a relaying hub can combine their
 * batches.
 */
const BATCHES = new Beat(1_000);
/** A token bucket: this many changes are published at once, and one more for each `REFILL_MS`. */
export const LOAD_BURST = 8;
const REFILL_MS: DurationMs = 2_000;

/** Small load changes are published once the last publication is this old. */
export const LOAD_REFRESH_MS: DurationMs = 30_000;
const LONGEST_REFRESH_MS: DurationMs = 300_000;

export class LoadPacer {
  readonly #countClusters: () => number;
  #tokens = LOAD_BURST;
  #countedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(countClusters: () => number = () => 0) {
    this.#countClusters = countClusters;
  }

  /**
   * How long a change may wait if it does not affect routing (REG-99). The time grows with the number of clusters, so
   * that such changes do not cost a large hub more than a small one.
   */
  get minorRefreshMs(): DurationMs {
    return Math.min(LONGEST_REFRESH_MS, Math.max(LOAD_REFRESH_MS, this.#countClusters() * REFILL_MS));
  }

  /** Counts one change, and returns the time at which to publish it. */
  schedule(now: Millis): Millis {
    return this.takeToken(now) ? now : BATCHES.from(now);
  }

  /** Counts one change. Returns false if changes come so often that it belongs in a batch. */
  takeToken(now: Millis): boolean {
    const tokens = Math.min(LOAD_BURST, this.#tokens + (now - this.#countedAt) / REFILL_MS);
    // A batched change also costs a token. Otherwise the bucket would refill, and a busy hub would send single loads
    // between its batches.
    this.#tokens = Math.max(0, tokens - 1);
    this.#countedAt = now;
    return tokens >= 1;
  }
}
