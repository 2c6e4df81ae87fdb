/**
 * What clients ask of a service, in parts of its capacity: what it carries, and what it passed on because it was nearly full. It is
 * measured where loads are heard, and told, so that all who decide go by one figure that changes slowly. By loads alone they would all
 * leave a busy cluster at once, and all return when it is idle.
 */
import { LEAST_DEMAND, OVERFLOW_UP_TO, OWN_UP_TO, partKept } from "../common/fullness.ts";
import type { DurationMs, Millis } from "../common/types.ts";

/** Of one's own clients: what comes and goes within seconds is chance. */
const CALM_MS: DurationMs = 30_000;
/** Too much is passed on within seconds. */
const PRESSED_MS: DurationMs = 7_000;
/** A load says no more than that all is taken; what is asked beyond that is found by steps. */
const PRESSURE = 4;
/** More is not told apart: two in three are passed on by then. */
const MOST = 2.5;

export class Demand {
  #value: number;
  #at: Millis;

  constructor(value: number, now: Millis) {
    this.#value = value;
    this.#at = now;
  }

  get value(): number {
    return this.#value;
  }

  /** `load`: as it has been since the last time. `withStrangers`: more may come of clients that others passed on, and it is not what is asked of this one. */
  observe(load: number, withOverflow: boolean, now: Millis): void {
    const span = Math.max(0, now - this.#at);
    this.#at = now;
    const pressure = 1 + PRESSURE * Math.max(0, load - OWN_UP_TO);
    const asked = Math.min(MOST, (load / partKept(this.#value)) * pressure);
    if (this.#value === 0) this.#value = withOverflow ? Math.min(asked, LEAST_DEMAND) : asked;
    const isPressed = asked > this.#value && asked > OVERFLOW_UP_TO;
    if (withOverflow && asked > this.#value && !isPressed) return;
    this.#value += (asked - this.#value) * (1 - Math.exp(-span / (isPressed ? PRESSED_MS : CALM_MS)));
  }

  /** Nobody can ask for anything now: what was asked before is what others must carry. */
  pause(now: Millis): void {
    this.#at = now;
  }
}
