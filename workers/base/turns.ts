/** A semaphore across the requests of an isolate, so that only a few of them at a time hold a lot of memory. */
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import { within } from "./timers.ts";

/** A turn expires unless it is renewed, because the platform may cancel the request that has it. */
const TURN_TTL_MS: DurationMs = 2_000;
const RENEW_EVERY_MS: DurationMs = 500;

interface Turn {
  renewedAt: Millis;
  readonly called: PromiseWithResolvers<true>;
}

export class Turns {
  readonly #atOnce: number;
  readonly #running = new Set<Turn>();
  /** In the order of arrival. */
  readonly #waiting = new Set<Turn>();

  constructor(atOnce: number) {
    this.#atOnce = atOnce;
  }

  get isFree(): boolean {
    return this.#running.size < this.#atOnce;
  }

  /** Waits for a turn, and returns the function that ends it. */
  async take(): Promise<() => void> {
    const turn: Turn = { renewedAt: Date.now(), called: Promise.withResolvers() };
    const renewal = setInterval(() => {
      turn.renewedAt = Date.now();
    }, RENEW_EVERY_MS);
    (this.isFree ? this.#running : this.#waiting).add(turn);
    while (this.#waiting.has(turn) && !(await within(RENEW_EVERY_MS, turn.called.promise))) this.#expire();
    return () => {
      clearInterval(renewal);
      this.#end(turn);
    };
  }

  async run<T>(work: () => Promise<T>): Promise<T> {
    const end = await this.take();
    return work().finally(end);
  }

  #expire(): void {
    const now = Date.now();
    // This also visits the turns that begin meanwhile, whose requests may be cancelled too.
    for (const turn of this.#running) if (Math.abs(now - turn.renewedAt) >= TURN_TTL_MS) this.#end(turn);
  }

  #end(turn: Turn): void {
    const [next] = this.#waiting;
    if (!this.#running.delete(turn) || next === undefined) return;
    this.#waiting.delete(next);
    this.#running.add(next);
    next.called.resolve(true);
  }
}
