/**
 * Flap damping for a cluster's published health, after RFC 2439. A deterioration is always published immediately. A
 * recovery waits until the token bucket can pay for it and for the next deterioration, so at most burst + T / window
 * changes are published in any period T. After a relapse, the next recovery waits a full window. One failure and
 * recovery are free just after the owner starts, because a busy hub can mistake its own slowness for the cluster's.
 */
import type { DurationMs, Millis } from "../../../base/types.ts";

export const FLAP_BURST = 4;
/** Grace period after the owner starts or takes over the cluster. */
export const SETTLING_MS: DurationMs = 30_000;
export const SETTLING_CHANGES = 2;

export class FlapDamper {
  readonly #windowMs: DurationMs;
  #credit = FLAP_BURST;
  #at: Millis;
  readonly #settledAt: Millis;
  #free = SETTLING_CHANGES;
  #relapsedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(windowMs: DurationMs, now: Millis) {
    this.#windowMs = windowMs;
    this.#at = now;
    this.#settledAt = now + SETTLING_MS;
  }

  /** Accounts for one published state change. */
  spend(now: Millis): void {
    this.#refill(now);
    if (this.#isFree(now)) this.#free -= 1;
    else this.#credit -= 1;
  }

  /** Records that the cluster failed again while its recovery was being held back. */
  relapsed(now: Millis): void {
    this.#relapsedAt = now;
  }

  /** A recovery in several `steps` begins only when all of them can be paid for. */
  mayImprove(now: Millis, steps = 1): boolean {
    this.#refill(now);
    return this.#isFree(now) || (this.#credit >= steps + 1 && now >= this.#relapsedAt + this.#windowMs);
  }

  /** When `mayImprove` will be true, if nothing is spent until then. */
  improvesAt(now: Millis, steps = 1): Millis {
    if (this.mayImprove(now, steps)) return now;
    const paidAt = this.#at + Math.ceil(Math.max(0, steps + 1 - this.#credit) * this.#windowMs);
    return Math.max(paidAt, this.#relapsedAt + this.#windowMs);
  }

  #isFree(now: Millis): boolean {
    return this.#free > 0 && now < this.#settledAt;
  }

  #refill(now: Millis): void {
    if (this.#windowMs <= 0) this.#credit = FLAP_BURST;
    else this.#credit = Math.min(FLAP_BURST, this.#credit + Math.max(0, now - this.#at) / this.#windowMs);
    this.#at = Math.max(this.#at, now);
  }
}
