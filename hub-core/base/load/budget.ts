/** Limits extra work to a share of the useful work, as gRPC's retry throttling and Finagle's retry budget do (LOAD-6). */
import type { Millis } from "../types.ts";

export interface BudgetOptions {
  /** The most that can be saved up. */
  readonly max: number;
  /** The budget grows by this much each second even without requests, so that a quiet caller can always try again. */
  readonly perSecond: number;
}

/** One retry for every ten requests, after a burst that lets a small client retry everything. */
export const RETRIES: BudgetOptions = { max: 100, perSecond: 10 };
export const RETRIES_PER_REQUEST = 0.1;

export class Budget {
  readonly #o: BudgetOptions;
  #left: number;
  #takenAt: Millis | null = null;

  constructor(options: BudgetOptions, left = options.max) {
    this.#o = options;
    this.#left = left;
  }

  earn(amount: number): void {
    this.#left = Math.min(this.#o.max, this.#left + amount);
  }

  /** Returns false if less than the fraction `kept` of the maximum would be left. */
  take(now: Millis, kept = 0): boolean {
    this.earn((Math.max(0, now - (this.#takenAt ?? now)) * this.#o.perSecond) / 1_000);
    this.#takenAt = now;
    if (this.#left - kept * this.#o.max < 1) return false;
    this.#left -= 1;
    return true;
  }
}
