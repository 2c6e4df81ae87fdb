import type { DurationMs, Millis } from "../common/types.ts";
import type { StepContext } from "./effects.ts";

/**
 * If the deadline is postponed by less than this, one early tick is cheaper than re-arming. For larger changes the
 * timer must move, or an answered probe would keep the hub awake until its timeout.
 */
const WORTH_MOVING_MS: DurationMs = 100;

/** One timer for all state machines, armed for the earliest deadline. A token identifies stale firings, as in foca. */
export class Wake {
  static readonly #TIMER = "hub";
  #armed: { readonly at: Millis; readonly token: number } | null = null;
  #token = 0;

  arm(next: Millis, out: StepContext): void {
    if (!Number.isFinite(next) || (this.#armed && this.#suits(this.#armed.at, next))) return;
    this.#token += 1;
    this.#armed = { at: next, token: this.#token };
    out.setTimer(Wake.#TIMER, next, this.#token);
  }

  /** True for the first firing of the most recently armed timer. */
  accept(token: number): boolean {
    if (token !== this.#armed?.token) return false;
    this.#armed = null;
    return true;
  }

  #suits(armedAt: Millis, next: Millis): boolean {
    return armedAt <= next && next - armedAt < WORTH_MOVING_MS;
  }
}
