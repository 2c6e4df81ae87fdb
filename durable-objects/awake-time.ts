/**
 * Measures the object's billed duration. The platform bills while something prevents hibernation: an in-memory timer, a
 * request in flight or an outgoing socket. CPU time (about a millisecond per event) is not included, because the
 * Workers clock does not advance during execution.
 */
import type { DurationMs, Millis } from "../hub-core/base/types.ts";

export class AwakeTime {
  readonly #now: () => Millis;
  readonly #count: (span: DurationMs) => void;
  readonly #workDone: () => void;
  #held = 0;
  #since: Millis = 0;
  #working = 0;

  /** `count` receives each billed span once. `workDone` is called when the last request in flight completes. */
  constructor(now: () => Millis, count: (span: DurationMs) => void, workDone: () => void) {
    this.#now = now;
    this.#count = count;
    this.#workDone = workDone;
  }

  /** True while requests are in flight. During that time an in-memory timer adds no cost. */
  get isWorking(): boolean {
    return this.#working > 0;
  }

  /** Counts the object as awake until the returned function is called. */
  hold(): () => void {
    if (this.#held === 0) this.#since = this.#now();
    this.#held += 1;
    let over = false;
    return () => {
      if (over) return;
      over = true;
      this.settle();
      this.#held -= 1;
    };
  }

  async during<T>(work: Promise<T>): Promise<T> {
    const release = this.hold();
    this.#working += 1;
    try {
      return await work;
    } finally {
      release();
      this.#working -= 1;
      if (this.#working === 0) this.#workDone();
    }
  }

  /** Reports the awake time accumulated so far, without ending the current span. */
  settle(): void {
    if (this.#held === 0) return;
    const now = this.#now();
    this.#count(now - this.#since);
    this.#since = now;
  }
}
