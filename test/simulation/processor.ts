/** The processor that all hubs of a world share. While the machine is busy, events wait in one queue. */
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";

/** Where each message waits longer, an election and a read do not fit into the time of a request. */
const LONGEST_QUEUE_MS: DurationMs = 400;

export class Processor {
  /** Time to handle one event. It is 0 on an idle machine. */
  eventMs: DurationMs = 0;
  #freeAt: Millis = 0;

  /** @returns how long an event that arrives now waits until it is handled. */
  queue(now: Millis): DurationMs {
    const begins = Math.max(now, this.#freeAt);
    this.#freeAt = Math.max(begins, Math.min(begins + this.eventMs, now + LONGEST_QUEUE_MS));
    return this.#freeAt - now;
  }
}
