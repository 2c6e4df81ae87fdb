/**
 * How long a hub's writes take. The runtime holds back what leaves a hub until all writes before it are durable
 * (the output gate of Durable Objects), so a slow disk delays messages and replies, and keeps their order.
 */
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";

export class Disk {
  writeMs: DurationMs = 0;
  #durableAt: Millis = 0;

  /** When a message may leave that a step sends at `now`. `wrote`: that step has written something. */
  departure(now: Millis, wrote: boolean): Millis {
    if (wrote) this.#durableAt = Math.max(this.#durableAt, now + this.writeMs);
    return this.#durableAt;
  }
}
