/**
 * Counters that outlive the run of a hub. What `/metrics` tells is stored with the answer, so that no later run tells less: to a
 * monitoring system a counter that falls has begun anew, and all of it counts again. What nobody asks for is stored now and then.
 */
import type { Metrics } from "../common/metrics.ts";
import { type Context, KEEP_COUNTS_EVERY_MS, type StoredCounts } from "../common/outbox.ts";
import type { Millis } from "../common/types.ts";

export class KeptCounts {
  readonly #metrics: Metrics;
  #keptAt: Millis;

  constructor(metrics: Metrics, stored: StoredCounts | null, now: Millis) {
    this.#metrics = metrics;
    this.#keptAt = stored?.at ?? now;
    if (stored) metrics.absorb(stored.counts);
  }

  /** With a step that happens anyway: nobody is woken for it. */
  tick(ctx: Context): void {
    if (ctx.now - this.#keptAt >= KEEP_COUNTS_EVERY_MS) this.keep(ctx);
  }

  keep(ctx: Context): void {
    this.#keptAt = ctx.now;
    ctx.persist({ table: "counts", value: { at: ctx.now, counts: this.#metrics.counts() } });
  }
}
