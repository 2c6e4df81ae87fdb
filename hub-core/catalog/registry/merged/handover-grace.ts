/**
 * A hub's failure says little about its clusters. They therefore keep their clients for the time of one check, in which
 * another hub can confirm them (REG-44). Each hub measures that time itself, so it also ends if no hub adopts them.
 */
import type { ClusterId, DurationMs, Millis, RegionId } from "../../../base/types.ts";

/** Limits how far the confirmations of other clusters can extend a grace. */
const MAX_EXTENSION_MS: DurationMs = 25_000;

interface Waiting {
  /** When each cluster's grace began, with the earliest first. */
  readonly since: Map<ClusterId, Millis>;
  confirmedAt: Millis;
}

export class HandoverGrace {
  readonly #checkMs: () => DurationMs;
  /** Has at most one entry for each cluster of the catalog, and no empty region. */
  readonly #regions = new Map<RegionId, Waiting>();

  constructor(checkMs: () => DurationMs) {
    this.#checkMs = checkMs;
  }

  /** Begins the cluster's grace unless it has one, and returns false once that is over. */
  lasts(id: ClusterId, region: RegionId, now: Millis): boolean {
    const waiting = this.#regions.getOrInsertComputed(region, () => ({
      since: new Map<ClusterId, Millis>(),
      confirmedAt: 0,
    }));
    const since = waiting.since.getOrInsert(id, now);
    return !this.#isOver(since, waiting, now);
  }

  /**
   * Many clusters take longer than one check, because they wait for their turn. Each one that works shows that its region
   * has survived, and restarts the time of the others.
   */
  end(id: ClusterId, region: RegionId, isWorking: boolean, now: Millis): void {
    const waiting = this.#regions.get(region);
    if (!waiting?.since.delete(id)) return;
    if (isWorking) waiting.confirmedAt = now;
    if (waiting.since.size === 0) this.#regions.delete(region);
  }

  nextDeadline(): Millis {
    let next = Number.POSITIVE_INFINITY;
    for (const waiting of this.#regions.values()) {
      const [first = 0] = waiting.since.values();
      next = Math.min(next, this.#endOf(first, waiting));
    }
    return next;
  }

  /** The caller must end the grace of each returned cluster. */
  overdue(now: Millis): ClusterId[] {
    const ids: ClusterId[] = [];
    for (const waiting of this.#regions.values())
      for (const [id, since] of waiting.since) {
        if (!this.#isOver(since, waiting, now)) break;
        ids.push(id);
      }
    return ids;
  }

  /** A clock that was set back must not prolong the grace. */
  #isOver(since: Millis, waiting: Waiting, now: Millis): boolean {
    return now < since || now >= this.#endOf(since, waiting);
  }

  #endOf(since: Millis, { confirmedAt }: Waiting): Millis {
    return Math.min(Math.max(since, confirmedAt), since + MAX_EXTENSION_MS) + this.#checkMs();
  }
}
