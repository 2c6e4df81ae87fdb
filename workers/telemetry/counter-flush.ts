/**
 * Isolates of the edge are many and short-lived, so they keep no counters for anyone to ask: each hands what it has counted to a
 * hub of its region, a moment after there is something, and before it answers `/metrics`. What an isolate has not handed in when
 * the platform ends it is lost: the requests of `GATHER_MS` at most.
 */
import type { Metrics } from "../../hub-core/common/metrics.ts";
import type { DurationMs, HubId, Millis } from "../../hub-core/common/types.ts";
import { Coalescer } from "../coalescer.ts";
import type { StubOf } from "../hubs/index.ts";

export const GATHER_MS: DurationMs = 2_000;

export class CounterFlush {
  readonly #metrics: Metrics;
  readonly #coalescer = new Coalescer(GATHER_MS);

  constructor(metrics: Metrics) {
    this.#metrics = metrics;
  }

  /** For `waitUntil`: those who count meanwhile are part of it. */
  soon(now: Millis, handIn: () => Promise<void>): Promise<void> | null {
    return this.#coalescer.begin(now, handIn);
  }

  /** To the first that takes them; if none does they stay for the next time. */
  async now(hubs: readonly HubId[], stubOf: StubOf): Promise<void> {
    const counts = this.#metrics.take();
    if (counts.counters.length + counts.histograms.length === 0) return;
    for (const hub of hubs) {
      try {
        return await stubOf(hub).gather(counts);
      } catch {
        // It is away, or runs a build that cannot take them: so the next is asked.
      }
    }
    this.#metrics.absorb(counts);
  }
}
