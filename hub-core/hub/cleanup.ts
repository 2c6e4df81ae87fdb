/**
 * Purges expired entries from memory and storage every `cleanup_interval`. It runs within steps that happen anyway and
 * never wakes the hub. The catalog expires its own records.
 */
import type { Millis } from "../base/types.ts";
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
