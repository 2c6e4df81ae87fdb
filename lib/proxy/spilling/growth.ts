/**
 * Tells a queue from slow work (SPILL-15). In a queue, the time grows step by step with the number of requests ahead.
 * Slow work fills an endpoint with open requests too, but the first of them takes as long as the hundredth.
 */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";

/** A step is this many answers in a row that had more requests ahead, and took clearly longer, than the last step. */
const ANSWERS_PER_STEP = 3;
const CLEARLY = { factor: 1.2, ms: 50 };
/** A step does not count if the time has grown this many times as much as the place, because the work has changed. */
const MOST_DISPROPORTION = 1.35;
/** It counts all the same within this many response times of the last one, because other proxies fill the queue too. */
const SOON = 2;
/** A change to slower work can make one step by chance, and its scatter another. */
const TELLING_STEPS = 3;
/** A step is refuted by an answer that had this many times as many requests ahead, and took no longer. */
const REFUTING_PLACES = 2;
/** A queue begins with steps below this time, so they count twice. Slow work begins with a leap, which cancels that. */
const SMALL_STEP_MS: DurationMs = 900;
const LEAP = 1.7;
const STEP_LASTS_MS: DurationMs = 30_000;

export class Growth {
  #steps = 0;
  #smallSteps = 0;
  #step = { ms: 0, place: 0, at: -Infinity };
  /** The highest place that was answered within the time of the last step. */
  #place = 0;
  #roseAt: Millis = -Infinity;
  #above: { readonly ms: DurationMs; readonly place: number }[] = [];

  get showsQueue(): boolean {
    return this.#steps + this.#smallSteps >= TELLING_STEPS;
  }

  /** `place` is the number of open requests when the answered one was sent. */
  note(tookMs: DurationMs, place: number, now: Millis): void {
    const step = this.#step;
    if (tookMs > CLEARLY.factor * step.ms + CLEARLY.ms && now - step.at < STEP_LASTS_MS) {
      // Otherwise the time is the request's own work, such as a slow page.
      if (place > this.#place) this.#noteAbove(tookMs, place, now);
      return;
    }
    this.#above.length = 0;
    this.#place = Math.max(this.#place, place);
    if (tookMs >= step.ms / 2 && place <= REFUTING_PLACES * step.place && now - step.at < STEP_LASTS_MS) return;
    this.#steps = this.#smallSteps = 0;
    this.#step = { ms: tookMs, place, at: now };
    this.#place = place;
  }

  #noteAbove(ms: DurationMs, place: number, now: Millis): void {
    if (this.#above.push({ ms, place }) < ANSWERS_PER_STEP) return;
    const above = this.#above.splice(0).sort((a, b) => a.ms - b.ms);
    const middleMs = above[ANSWERS_PER_STEP >> 1]?.ms ?? ms;
    const highest = Math.max(...above.map((each) => each.place));
    const isProportional = middleMs / highest <= (MOST_DISPROPORTION * this.#step.ms) / this.#place;
    if (isProportional || now - this.#roseAt < SOON * middleMs) this.#steps += 1;
    if (middleMs < SMALL_STEP_MS) this.#smallSteps += 1;
    else if (middleMs > LEAP * this.#step.ms) this.#smallSteps = 0;
    this.#roseAt = now;
    this.#step = { ms: middleMs, place: highest, at: now };
    this.#place = highest;
  }
}
