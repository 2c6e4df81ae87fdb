/** Estimates a service's p95 response time, for use as the hedging delay (Dean & Barroso 2013). */
import type { DurationMs } from "../../hub-core/common/types.ts";

const SAMPLES = 128;
const LEAST_SAMPLES = 20;
const RECOMPUTE_EVERY = 16;
const QUANTILE = 0.95;

/** Recent response times of one service, measured in this isolate. */
export class AnswerTimes {
  readonly #took = new Float64Array(SAMPLES);
  #count = 0;
  #p95: DurationMs | null = null;

  /** Null until there are enough samples. */
  get p95(): DurationMs | null {
    return this.#p95;
  }

  add(tookMs: DurationMs): void {
    this.#took[this.#count % SAMPLES] = tookMs;
    this.#count += 1;
    if (this.#count < LEAST_SAMPLES || this.#count % RECOMPUTE_EVERY !== 0) return;
    const sorted = this.#took.slice(0, this.#count).sort();
    this.#p95 = sorted[Math.floor(sorted.length * QUANTILE)] as DurationMs;
  }
}
