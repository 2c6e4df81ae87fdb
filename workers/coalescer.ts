/**
 * What many requests have to tell is told together, by the first of them. The platform may end that request before it has, and says
 * so to nobody: after a while another one takes its place.
 */
import type { DurationMs, Millis } from "../hub-core/common/types.ts";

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

  /** For `waitUntil`; null when somebody else's request is about to tell. */
  begin(now: Millis, tell: () => Promise<unknown>): Promise<void> | null {
    if (this.isUnderWay(now)) return null;
    this.#begunAt = now;
    return this.#tellSoon(now, tell);
  }

  async #tellSoon(begunAt: Millis, tell: () => Promise<unknown>): Promise<void> {
    await new Promise((resolve) => setTimeout(resolve, this.#gatherMs));
    if (this.#begunAt === begunAt) this.#begunAt = Number.NEGATIVE_INFINITY;
    await tell();
  }
}
