/**
 * Tells light load from a flood (LOAD-10). Under light load, a server is slow because it starts, catches up or lacks CPU
 * time. Holding its few requests back or refusing them would not make it faster.
 */
import type { DurationMs, Millis } from "../types.ts";
import { Budget, type BudgetOptions } from "./budget.ts";
import type { Priority } from "./priorities.ts";

/** A slow core serves several times this rate of writes. The burst covers the requests that pile up in a pause. */
export const LIGHT: BudgetOptions = { max: 300, perSecond: 150 };
const LIGHT_AFTER_MS: DurationMs = 2_000;

/** A listing can take as long as hundreds of other requests. */
export function costOf(priority: Priority): number {
  return priority === "listing" ? 8 : 1;
}

export class Demand {
  readonly #budget = new Budget(LIGHT);
  #exceededAt: Millis = Number.NEGATIVE_INFINITY;
  #isLight = true;

  /** As it was at the latest request. */
  get isLight(): boolean {
    return this.#isLight;
  }

  /** Call for each request, even if it is refused. */
  arrived(priority: Priority, now: Millis): void {
    for (let left = costOf(priority); left > 0; left--) if (!this.#budget.take(now)) this.#exceededAt = now;
    this.#isLight = Math.abs(now - this.#exceededAt) > LIGHT_AFTER_MS;
  }
}
