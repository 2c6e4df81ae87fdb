/**
 * Refuses a flow's work while a later stage refuses it (LOAD-6). Each stage that work passes has a cost, so a refusal is
 * cheapest at the first.
 */
import type { DurationMs, Millis } from "../types.ts";
import { Budget, type BudgetOptions } from "./budget.ts";

/** Each answer lets slightly more than one request through, so the rate grows until the later stage refuses again. */
const SENT_PER_ANSWER = 1.1;
/**
 * The steady rate keeps every cluster and lease alive, because each of them has its own throttle (LOAD-7). All that it
 * adds beyond that is refused later, at a higher cost.
 */
const THROTTLE: BudgetOptions = { max: 1_024, perSecond: 4 };
/** A flood uses these up at once. A flow with fewer open requests earns them back, and is not refused (LOAD-10). */
export const FIRST_REQUESTS = 16;
/** Within this time, a flood grows enough to be refused again. A throttle's own refusals are no sign of overload. */
const ENDS_AFTER_MS: DurationMs = 2_000;
const MAX_THROTTLES = 1_024;

interface Throttle {
  readonly budget: Budget;
  readonly refusedAt: Millis;
}

export class Throttles<Work> {
  readonly #flowOf: (work: Work) => string | null;
  /** In the order of their last refusal. It is empty unless something is overloaded. */
  readonly #throttles = new Map<string | null, Throttle>();

  /** `flowOf` returns null for work that is never throttled. */
  constructor(flowOf: (work: Work) => string | null) {
    this.#flowOf = flowOf;
  }

  /** Returns false if the work must be refused. Do not report that to `answered`. */
  admits(work: Work, now: Millis): boolean {
    for (const [flow, { refusedAt }] of this.#throttles) {
      if (Math.abs(now - refusedAt) <= ENDS_AFTER_MS) break;
      this.#throttles.delete(flow);
    }
    if (this.#throttles.size === 0) return true;
    return this.#throttles.get(this.#flowOf(work))?.budget.take(now) ?? true;
  }

  /** `wasShed` is true if a later stage has refused the work for overload. */
  answered(work: Work, wasShed: boolean, now: Millis): void {
    if (!wasShed && this.#throttles.size === 0) return;
    const flow = this.#flowOf(work);
    const budget = this.#throttles.get(flow)?.budget;
    if (!wasShed) return budget?.earn(SENT_PER_ANSWER);
    this.#throttles.delete(flow);
    if (flow !== null && this.#throttles.size < MAX_THROTTLES)
      this.#throttles.set(flow, { budget: budget ?? new Budget(THROTTLE, FIRST_REQUESTS), refusedAt: now });
  }
}
