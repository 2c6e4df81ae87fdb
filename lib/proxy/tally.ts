/** Request and failure counts with exponential decay. */
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";

const HALF_LIFE_MS: DurationMs = 10_000;
/** Minimum sample size for comparing failure rates. */
const LEAST_REQUESTS = 20;
/** Failure rates must differ by this many standard errors, and by at least `LEAST_DIFFERENCE`. */
const MIN_STANDARD_ERRORS = 3;
const LEAST_DIFFERENCE = 0.1;

export class Tally {
  #requests = 0;
  #bad = 0;
  #at: Millis = 0;

  add(isBad: boolean, now: Millis): void {
    this.#age(now);
    this.#requests += 1;
    if (isBad) this.#bad += 1;
  }

  include(other: Tally, now: Millis): void {
    this.#age(now);
    other.#age(now);
    this.#requests += other.#requests;
    this.#bad += other.#bad;
  }

  /** Whether this failure rate is significantly higher than that of `others` (two-proportion z-test). */
  isWorseThan(others: Tally): boolean {
    const [here, there] = [this.#requests, others.#requests];
    if (here < LEAST_REQUESTS || there < LEAST_REQUESTS) return false;
    const difference = this.#bad / here - others.#bad / there;
    const share = (this.#bad + others.#bad) / (here + there);
    const error = Math.sqrt(share * (1 - share) * (1 / here + 1 / there));
    return difference > Math.max(LEAST_DIFFERENCE, MIN_STANDARD_ERRORS * error);
  }

  #age(now: Millis): void {
    if (now - this.#at < HALF_LIFE_MS) return;
    const left = 2 ** -Math.floor((now - this.#at) / HALF_LIFE_MS);
    this.#requests *= left;
    this.#bad *= left;
    this.#at = now;
  }
}
