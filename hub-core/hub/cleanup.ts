/**
 * `cleanup_interval`: what is past its time and would otherwise stay until its place is needed is forgotten, in memory and in
 * storage. With a step that happens anyway: nobody is woken for it. The catalog forgets by itself, as soon as a record expires.
 */
import type { Millis } from "../common/types.ts";
import type { StepContext } from "./effects.ts";
import type { Hub } from "./hub.ts";

type CleanupParts = Pick<Hub, "config" | "links" | "metrics" | "registry" | "writeRate">;

export class Cleanup {
  readonly #hub: CleanupParts;
  #lastAt: Millis | null = null;

  constructor(hub: CleanupParts) {
    this.#hub = hub;
  }

  tick(ctx: StepContext): void {
    const { now } = ctx;
    this.#lastAt ??= now;
    if (now - this.#lastAt < this.#hub.config.limits.cleanupIntervalMs) return;
    this.#lastAt = now;
    const forgotten = {
      idempotency_keys: this.#hub.registry.idempotentWrites.cleanUp(ctx),
      callers: this.#hub.writeRate.cleanUp(now),
      failed_dials: this.#hub.links.dials.cleanUp(now),
    };
    for (const [what, count] of Object.entries(forgotten)) {
      this.#hub.metrics.count("federation_cleaned_up_total", count, { what });
    }
    ctx.log("debug", "cleaned_up", forgotten);
  }
}
