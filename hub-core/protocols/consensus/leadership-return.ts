/**
 * Decides when leadership returns to the group's configured coordinator. A transfer delays requests, so the coordinator
 * must first stay healthy for a waiting period. That period doubles whenever the coordinator loses leadership again
 * soon afterwards.
 */
import { type Backoff, delayOf } from "../../base/time/backoff.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";

/** Bounds of the waiting period, in election timeouts. */
const SHORTEST_WAIT = 5;
export const LONGEST_WAIT = 160;
/** A leadership that lasts this many waiting periods counts as stable and resets the back-off. */
const LASTING = 10;

export class LeadershipReturn {
  readonly #coordinator: HubId;
  readonly #backoff: Backoff;
  #failures = 0;
  #leader: HubId | null = null;
  #leadsSince: Millis = Number.NEGATIVE_INFINITY;
  #healthySince: Millis | null = null;

  constructor(coordinator: HubId, electionMs: DurationMs) {
    this.#coordinator = coordinator;
    this.#backoff = { firstMs: SHORTEST_WAIT * electionMs, longestMs: LONGEST_WAIT * electionMs };
  }

  get waitMs(): DurationMs {
    return delayOf(this.#backoff, this.#failures);
  }

  /**
   * Records the current leader. Every replica tracks this, because any of them may lead next. `hasHandedOver` is true
   * if the coordinator gave up leadership to drain, which does not count as a failure.
   */
  leads(leader: HubId | null, now: Millis, hasHandedOver: () => boolean = () => false): void {
    if (leader === null || leader === this.#leader) return;
    if (this.#leader === this.#coordinator && !hasHandedOver()) {
      if (now - this.#leadsSince < LASTING * this.waitMs) this.failed();
      else this.#failures = 0;
    }
    this.#leader = leader;
    this.#leadsSince = now;
    this.#healthySince = null;
  }

  /** Doubles the waiting period after a failed transfer or a short-lived leadership. */
  failed(): void {
    this.#failures += 1;
    this.#healthySince = null;
  }

  /** Returns the earliest time at which the coordinator may lead again, or Infinity while it is unhealthy. */
  dueAt(isHealthy: boolean, now: Millis): Millis {
    this.#healthySince = isHealthy ? (this.#healthySince ?? now) : null;
    return this.#healthySince === null ? Number.POSITIVE_INFINITY : this.#healthySince + this.waitMs;
  }
}
