/**
 * Edge isolates are numerous and short-lived, so they cannot be scraped. Each flushes its metrics to a hub shortly
 * after a request and before it serves `/metrics`. A terminated isolate loses only its unflushed counts.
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

  /** Schedules a flush and returns its promise for `waitUntil`. Null if one is already scheduled. */
  soon(now: Millis, handIn: () => Promise<void>): Promise<void> | null {
    return this.#coalescer.begin(now, handIn);
  }

  /** Sends the counts to the first hub that accepts them, or keeps them for the next flush. */
  async now(hubs: readonly HubId[], stubOf: StubOf): Promise<void> {
    const counts = this.#metrics.take();
    if (counts.counters.length + counts.histograms.length === 0) return;
    for (const hub of hubs) {
      try {
        return await stubOf(hub).gather(counts);
      } catch {
        // The hub is unreachable or too old to accept counts, so try the next one.
      }
    }
    this.#metrics.absorb(counts);
  }
}
