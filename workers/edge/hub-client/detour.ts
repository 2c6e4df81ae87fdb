/**
 * Lets routes skip this region's hubs while those catch up (ROUTE-70). Otherwise each hub in turn would make a decision
 * that nobody uses, and the route would wait behind the backlog of each.
 */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";

const CHECK_EVERY_MS: DurationMs = 1_000;

export class Detour {
  /** When a route last tried the hubs here. Null if there is no detour. */
  #checkedAt: Millis | null = null;

  /** Call when another region has answered a route, because the hubs here were not synced or too slow. */
  begin(now: Millis): void {
    this.#checkedAt ??= now;
  }

  end(): void {
    this.#checkedAt = null;
  }

  /** Whether the next route goes to another region first. One route each second finds out if that is still necessary. */
  takes(now: Millis): boolean {
    if (this.#checkedAt === null) return false;
    if (Math.abs(now - this.#checkedAt) < CHECK_EVERY_MS) return true;
    this.#checkedAt = now;
    return false;
  }
}
