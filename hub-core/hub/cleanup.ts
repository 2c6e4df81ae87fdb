/**
 * `cleanup_interval`: what is past its time and would otherwise stay until its place is needed is forgotten, in memory and in
 * storage. With a step that happens anyway: nobody is woken for it. The catalog forgets by itself, as soon as a record expires.
 */
import type { Millis } from "../common/types.ts";
import type { StepContext } from "./effects.ts";
import type { Hub } from "./hub.ts";

export class Cleanup {
  #lastAt: Millis | null = null;

  tick(hub: Hub, ctx: StepContext): void {
    const { now } = ctx;
    this.#lastAt ??= now;
    if (now - this.#lastAt < hub.config.limits.cleanupIntervalMs) return;
    this.#lastAt = now;
    const forgotten = {
      idempotency_keys: hub.registry.idempotentWrites.cleanUp(ctx),
      callers: hub.writeRate.cleanUp(now),
      failed_dials: hub.links.dials.cleanUp(now),
    };
    for (const [what, count] of Object.entries(forgotten)) {
      hub.metrics.count("federation_cleaned_up_total", count, { what });
    }
    ctx.log("debug", "cleaned_up", forgotten);
  }
}
