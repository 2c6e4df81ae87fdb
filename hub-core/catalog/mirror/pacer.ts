/**
 * Bounds the rate of calls from edges by giving each caller the next free time slot for its following call. This is virtual scheduling
 * as in the generic cell rate algorithm. With n busy isolates the wait settles at n slots, so the hub need not identify or count them.
 */
import { MAX_SYNC_WAIT_MS, MIN_SYNC_INTERVAL_MS, SYNCS_PER_SECOND } from "../../base/time/edge-pace.ts";
import type { DurationMs, Millis } from "../../base/types.ts";

const SLOT_MS: DurationMs = 1_000 / SYNCS_PER_SECOND;
/** An isolate that is new to a hub has made two calls without a slot, a probe and its first sync. */
const UNPACED_CALLS = 2;
/** Beyond this backlog, unpaced calls take no slots. A burst of new isolates would otherwise leave all mirrors stale. */
const MAX_CHARGED_BACKLOG_MS: DurationMs = 2_000;

export class Pacer {
  #nextFree: Millis = 0;

  /** Reserves a slot and returns the time until it begins. */
  reserve(now: Millis): DurationMs {
    const backlogMs = this.#backlogMs(now);
    this.#nextFree = now + backlogMs + SLOT_MS;
    return backlogMs;
  }

  /** Reserves a slot for an isolate's next sync, and returns how long the isolate must wait. */
  reserveSync(now: Millis, isNew: boolean): DurationMs {
    const waitMs = this.waitMs(now);
    const backlogMs = this.reserve(now);
    if (isNew && backlogMs < MAX_CHARGED_BACKLOG_MS) this.#nextFree += UNPACED_CALLS * SLOT_MS;
    return waitMs;
  }

  /** The wait for a sync. It adds the pause that isolates make anyway, because a shorter wait would not slow them. */
  waitMs(now: Millis): DurationMs {
    const backlogMs = this.#backlogMs(now);
    return backlogMs === 0 ? 0 : Math.min(MAX_SYNC_WAIT_MS, MIN_SYNC_INTERVAL_MS + backlogMs);
  }

  #backlogMs(now: Millis): DurationMs {
    return Math.min(MAX_SYNC_WAIT_MS, Math.max(0, this.#nextFree - now));
  }
}
