import type { Millis } from "../../hub-core/base/types.ts";

/** The reserve also refills over time, so that it recovers on an edge with little traffic. */
const REFILLED_AFTER_MS = 60_000;

/**
 * Limits retries to a fraction of all requests, which prevents retry storms. Each request earns that fraction of a
 * token, and each retry spends a whole token.
 */
export class RetryBudget {
  readonly #part: number;
  readonly #reserve: number;
  #balance: number;
  #earnedAt: Millis = Number.POSITIVE_INFINITY;

  /** `part` is the fraction earned per request. `reserve` is the initial and maximum balance. */
  constructor(part: number, reserve: number) {
    this.#part = part;
    this.#reserve = reserve;
    this.#balance = reserve;
  }

  earn(now: Millis): void {
    const refilled = (this.#reserve * Math.max(0, now - this.#earnedAt)) / REFILLED_AFTER_MS;
    this.#balance = Math.min(this.#reserve, this.#balance + this.#part + refilled);
    this.#earnedAt = now;
  }

  spend(): boolean {
    return this.#spendDownTo(0);
  }

  /** Spends a token on a speculative retry, such as a hedge. Half of the reserve is kept for real failures. */
  spendSpare(): boolean {
    return this.#spendDownTo(this.#reserve / 2);
  }

  #spendDownTo(least: number): boolean {
    // The epsilon absorbs floating-point error: ten additions of 0.1 give less than 1.
    if (this.#balance - least < 1 - 1e-9) return false;
    this.#balance -= 1;
    return true;
  }
}

const RESERVED_RETRIES = 50;

let budget: { readonly part: number; readonly of: RetryBudget } | null = null;

/** The budget that all requests of this isolate or process share. */
export function budgetOf(part: number): RetryBudget {
  if (budget?.part !== part) budget = { part, of: new RetryBudget(part, RESERVED_RETRIES) };
  return budget.of;
}
