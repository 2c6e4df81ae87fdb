/**
 * Counts how long a cluster has been down, and decides when it is deregistered (REG-38). Only time that its hub can
 * vouch for counts, so the count is kept in the cluster's record instead of being derived from a time of day.
 */
import type { DurationMs, Millis } from "../../../base/types.ts";

/** Time for a cluster to report back after its hub restarts. */
export const RETURN_MS: DurationMs = 300_000;
/** The count is published and stored this often per limit, so a restart loses little of it. */
const SAVES_PER_LIMIT = 12;
const SAVE_WITHIN_MS: DurationMs = 300_000;

export class Downtime {
  /** The count as it was last published. */
  #savedMs: DurationMs;
  /** When the count was `#savedMs`. Null while it does not run. */
  #savedAt: Millis | null = null;
  #notBefore: Millis = Number.NEGATIVE_INFINITY;

  constructor(savedMs: DurationMs) {
    this.#savedMs = savedMs;
  }

  get savedMs(): DurationMs {
    return this.#savedMs;
  }

  run(now: Millis): void {
    this.#savedAt ??= now;
  }

  reset(): void {
    this.#savedMs = 0;
    this.#savedAt = null;
  }

  /** Gives the cluster until then to show that it is alive. */
  postpone(until: Millis): void {
    this.#notBefore = Math.max(this.#notBefore, until);
  }

  /** Returns when the count reaches the limit, or Infinity while it does not run. */
  endsAt(limitMs: DurationMs): Millis {
    if (this.#savedAt === null) return Number.POSITIVE_INFINITY;
    return Math.max(this.#savedAt + limitMs - this.#savedMs, this.#notBefore);
  }

  /** Returns when `save` is due, or Infinity if the limit comes first. */
  savesAt(limitMs: DurationMs): Millis {
    const stepMs = Math.min(SAVE_WITHIN_MS, limitMs / SAVES_PER_LIMIT);
    const isDue = this.#savedAt !== null && this.#savedMs + stepMs < limitMs;
    return isDue ? (this.#savedAt as Millis) + stepMs : Number.POSITIVE_INFINITY;
  }

  save(now: Millis): void {
    if (this.#savedAt === null) return;
    this.#savedMs += Math.floor(now - this.#savedAt);
    this.#savedAt = now;
  }
}
