/**
 * Computes the predecessor (`previous`) of a pushed rumor, like Raft's `prevLogIndex`. A receiver that has everything
 * up to `previous` can advance its version vector to the rumor. This is needed because superseded updates, filtered
 * records and restarts leave gaps in the sequence numbers.
 */
import type { HubId } from "../../base/types.ts";

/**
 * Maximum number of tracked origins. The next rumor of an evicted origin has no predecessor, and anti-entropy closes
 * the gap.
 */
const MAX_ORIGINS = 1_024;

export class LogOrder {
  /** For each origin, the highest sequence number published or received in this group. */
  readonly #highest = new Map<HubId, number>();

  passed(origin: HubId, seq: number): void {
    const highest = this.#highest.get(origin);
    if (highest !== undefined && highest >= seq) return;
    this.#highest.set(origin, seq);
    if (this.#highest.size <= MAX_ORIGINS) return;
    for (const first of this.#highest.keys()) {
      this.#highest.delete(first);
      return;
    }
  }

  /**
   * Returns the predecessor of `seq`, or null if the rumor is out of order or our store lacks earlier updates.
   * `completeTo` is our version vector entry for the origin. Call this before `passed`.
   */
  previousOf(origin: HubId, seq: number, completeTo: number): number | null {
    const highest = this.#highest.get(origin);
    return highest !== undefined && highest < seq && completeTo >= seq ? highest : null;
  }
}
