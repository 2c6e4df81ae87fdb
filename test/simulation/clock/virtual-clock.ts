/** Virtual time: it moves only from one scheduled action to the next. */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { EventHeap } from "./event-heap.ts";

export class VirtualClock {
  readonly #heap = new EventHeap<() => void>();
  #now: Millis;

  constructor(start: Millis) {
    this.#now = start;
  }

  get now(): Millis {
    return this.#now;
  }

  get nextAt(): Millis {
    return this.#heap.nextAt;
  }

  at(time: Millis, action: () => void): void {
    this.#heap.push(Math.max(time, this.#now), action);
  }

  after(delay: DurationMs, action: () => void): void {
    this.at(this.#now + delay, action);
  }

  /** Sets the time, forward or back. Scheduled actions keep their times, so they can be overdue. */
  jumpTo(time: Millis): void {
    this.#now = time;
  }

  /** Moves the time, forward or back. Scheduled actions keep their delays. */
  shift(by: DurationMs): void {
    this.#now += by;
    this.#heap.shift(by);
  }

  runNext(): void {
    const next = this.#heap.pop();
    if (!next) return;
    this.#now = Math.max(this.#now, next.at);
    next.item();
  }

  /** Does everything due up to and including `end`, then stands at `end`. */
  runUntil(end: Millis): void {
    while (this.#heap.nextAt <= end && this.#heap.size > 0) this.runNext();
    this.#now = Math.max(this.#now, end);
  }
}
