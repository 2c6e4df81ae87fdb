/** A hub's wait for the logs of other hubs. It lasts while they arrive, because a large catalog may take minutes. */
import type { DurationMs, Millis } from "../types.ts";

/** The wait for a log that no peer has. */
export const PATIENCE_MS: DurationMs = 30_000;
/** Shorter than `PATIENCE_MS`, so that logs which arrive promptly do not prolong the wait for an unreachable hub. */
export const STALLED_AFTER_MS: DurationMs = 20_000;
/** A log may grow as fast as it arrives. */
export const LONGEST_PATIENCE_MS: DurationMs = 300_000;

export class Patience {
  readonly #since: Millis;
  #endsAt: Millis;

  constructor(now: Millis) {
    this.#since = now;
    this.#endsAt = now + PATIENCE_MS;
  }

  get endsAt(): Millis {
    return this.#endsAt;
  }

  extend(now: Millis): void {
    this.#endsAt = Math.min(Math.max(this.#endsAt, now + STALLED_AFTER_MS), this.#since + LONGEST_PATIENCE_MS);
  }
}
