/**
 * Coalesces the work of many requests into one flush, which the first request runs. The platform may cancel that
 * request silently, so a later request takes over after a timeout.
 */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { sleep } from "../../base/timers.ts";

const LOST_AFTER_MS: DurationMs = 1_000;

export class Coalescer {
  readonly #gatherMs: DurationMs;
  #begunAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(gatherMs: DurationMs) {
    this.#gatherMs = gatherMs;
  }

  isUnderWay(now: Millis): boolean {
    return now - this.#begunAt < this.#gatherMs + LOST_AFTER_MS;
  }

  /** Schedules a flush and returns its promise for `waitUntil`. Null if another request has scheduled one. */
  begin(now: Millis, tell: () => Promise<unknown>): Promise<void> | null {
    if (this.isUnderWay(now)) return null;
    this.#begunAt = now;
    return this.#tellSoon(now, tell);
  }

  async #tellSoon(begunAt: Millis, tell: () => Promise<unknown>): Promise<void> {
    await sleep(this.#gatherMs);
    if (this.#begunAt === begunAt) this.#begunAt = Number.NEGATIVE_INFINITY;
    await tell();
  }
}
