/**
 * Bounds the rate of calls from edges by giving each caller the next free time slot for its following call. This is virtual scheduling
 * as in the generic cell rate algorithm. With n busy isolates the wait settles at n slots, so the hub need not identify or count them.
 */
import { MAX_SYNC_WAIT_MS, SYNCS_PER_SECOND } from "../common/edge-pace.ts";
import type { DurationMs, Millis } from "../common/types.ts";

const SLOT_MS: DurationMs = 1_000 / SYNCS_PER_SECOND;

export class Pacer {
  #nextFree: Millis = 0;

  /** Reserves a slot and returns the time until it begins. */
  reserve(now: Millis): DurationMs {
    const waitMs = this.waitMs(now);
    this.#nextFree = now + waitMs + SLOT_MS;
    return waitMs;
  }

  waitMs(now: Millis): DurationMs {
    return Math.min(MAX_SYNC_WAIT_MS, Math.max(0, this.#nextFree - now));
  }
}
