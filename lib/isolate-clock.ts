/**
 * The time for state that the requests of an isolate share. It goes back only if the machine's clock was set back.
 *
 * On Cloudflare each request has its own clock, which never passes the time of that request's earliest timer (workerd,
 * `io-channels.h`). After a pause, a request with an overdue timer therefore reads an earlier time than the others have
 * read. That is no step. Only two readings can show one: the first of a request, which has no timer yet, and a reading
 * that is below an earlier one of the same request.
 */

import type { DurationMs, Millis } from "../hub-core/base/types.ts";
import { JITTER_MS } from "../hub-core/services/active/lease.ts";

export class IsolateClock {
  /** How often it has gone back. A part that reads it rarely cannot see every step in its own readings. */
  steps = 0;
  readonly #read: () => Millis;
  #latest: Millis = Number.NEGATIVE_INFINITY;

  constructor(read: () => Millis = () => Date.now()) {
    this.#read = read;
  }

  /** Call this before the request sets a timer. */
  beginRequest(): void {
    this.#set(this.#read());
  }

  now(): Millis {
    this.#latest = Math.max(this.#latest, this.#read());
    return this.#latest;
  }

  /** How far this request's clock is behind. The cause is a pause, or a step that no request has noticed yet. */
  get lagMs(): DurationMs {
    return Math.max(0, this.#latest - this.#read());
  }

  /** Returns a function that notices steps while no request begins. Only the request that has made it may call it. */
  stepWatch(): () => void {
    let previous = this.#read();
    return () => {
      const reading = this.#read();
      if (reading < previous) this.#set(reading);
      previous = reading;
    };
  }

  #set(reading: Millis): void {
    if (reading < this.#latest - JITTER_MS) this.steps += 1;
    this.#latest = reading;
  }
}
