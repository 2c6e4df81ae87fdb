/**
 * Decides when an isolate needs a newer catalog, and when it must call a region itself. Calls are most of what a proxy
 * costs beyond its requests, so successes wait for a call that is due anyway. Failures do not wait.
 */

import { MIN_FEED_INTERVAL_MS } from "../../../hub-core/base/config/proxy-limits.ts";
import { type Backoff, delayOf, withJitter } from "../../../hub-core/base/time/backoff.ts";
import { MAX_SYNC_WAIT_MS } from "../../../hub-core/base/time/edge-pace.ts";
import {
  MIN_SHARED_FRESHNESS_MS,
  maxCatalogAgeMs,
  REQUESTS_PER_REPORT,
  reportDelayMs,
  SHARED_REFRESH_AFTER,
} from "../../../hub-core/base/time/freshness.ts";
import { RateLimit } from "../../../hub-core/base/time/rate-limit.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";

/** With `economy`, this allows 20 early calls in a row, and then one every 5 s. */
const EARLY_BURST_MS: DurationMs = 100_000;

/** A visitor waits for the update, or nobody does. */
export type Reason = "awaited" | "background";

const AFTER_FAILURE: Backoff = { firstMs: 500, longestMs: 4_000 };

/** The pause after an update in which no region answered. `failures` counts the earlier ones in a row. */
export function pauseAfter(failures: number): DurationMs {
  return withJitter(delayOf(AFTER_FAILURE, failures), Math.random());
}

/** The times of a catalog from which its next update is planned. */
export interface Timing {
  /** When the call for it began. */
  readonly askedAt: Millis;
  readonly freshnessMs: DurationMs;
  /** The pause between calls that the region asks for. */
  readonly waitMs: DurationMs;
  /** Whether the isolate has a data centre's cache. */
  readonly mayShare: boolean;
}

/** The traffic that an isolate has counted since its last call. */
export interface Unreported {
  readonly requests: number;
  readonly hasFailure: boolean;
  /** True if one of the failures is the first of its namespace for a while. */
  readonly isFailureNew?: boolean;
}

export class Pace {
  #askedAt: Millis = 0;
  #freshnessMs: DurationMs = MIN_FEED_INTERVAL_MS;
  #earlyEveryMs: DurationMs = MIN_FEED_INTERVAL_MS;
  #isShared = false;
  #callBy: Millis = Infinity;
  /** The bucket that has paid for the next call. */
  #charged: string | null = null;
  /** Failures and each `Reason` have a bucket, so that a site's long polls delay neither an error nor a new host. */
  readonly #early = new RateLimit({ perSecond: () => 1_000 / this.#earlyEveryMs, burstMs: EARLY_BURST_MS });

  /** Whether the isolates of this data centre share their catalog. */
  get isShared(): boolean {
    return this.#isShared;
  }

  /** The time by which this isolate must call a region. Infinity if it has had no request since its last call. */
  get callBy(): Millis {
    return this.#callBy;
  }

  /**
   * The time at which the catalog should be replaced. Isolates that share it must not all call at once. The one that has
   * to report first gets the earliest time, so that one call serves both purposes.
   */
  get #refreshAt(): Millis {
    const freshnessMs = this.#freshnessMs;
    if (!this.#isShared) return this.#askedAt + freshnessMs;
    const slack = Math.min(1, (this.#callBy - this.#askedAt) / (freshnessMs + reportDelayMs(freshnessMs)));
    return this.#askedAt + Math.floor(freshnessMs * (SHARED_REFRESH_AFTER + (1 - SHARED_REFRESH_AFTER) * slack));
  }

  /** Until this time, the catalog is as current as early calls could keep it. */
  get recentUntil(): Millis {
    return this.#askedAt + this.#earlyEveryMs;
  }

  /** Whether a shared copy may be used, and is newer than this isolate's catalog. */
  accepts({ askedAt, freshnessMs }: Timing, now: Millis): boolean {
    return this.#askedAt < askedAt && askedAt <= now && now < askedAt + maxCatalogAgeMs(freshnessMs);
  }

  /** Call with each catalog that comes from a region or from the shared copy. */
  follow({ askedAt, freshnessMs, waitMs, mayShare }: Timing): void {
    this.#askedAt = askedAt;
    this.#freshnessMs = freshnessMs;
    this.#earlyEveryMs = Math.min(freshnessMs, MAX_SYNC_WAIT_MS, Math.max(MIN_FEED_INTERVAL_MS, waitMs));
    this.#isShared = mayShare && freshnessMs >= MIN_SHARED_FRESHNESS_MS;
  }

  /** The time of the next update. Only a report makes it earlier than `notBefore`. */
  dueAt(notBefore: Millis = 0): Millis {
    return Math.min(this.#callBy, Math.max(notBefore, this.#refreshAt));
  }

  /** Whether the shared copy can replace the call of an update at this time. */
  mayTakeShared(at: Millis): boolean {
    return this.#isShared && at < this.#callBy;
  }

  /** Call for each request. The first one after a call sets the deadline, so its `waitUntil` can keep it. */
  noteRequest(held: Unreported, now: Millis): void {
    this.callNoLaterThan(held.requests >= REQUESTS_PER_REPORT ? now : now + reportDelayMs(this.#freshnessMs));
    // The failures of one namespace must not use up the early calls of another.
    const bucket = held.isFailureNew ? "new failure" : "failure";
    if (!held.hasFailure || this.#charged === bucket) return;
    this.#charged = bucket;
    const allowedAt = this.#early.take(bucket, now);
    if (allowedAt !== null) this.#early.take(bucket, allowedAt);
    this.callNoLaterThan(allowedAt ?? now);
  }

  callNoLaterThan(at: Millis): void {
    this.#callBy = Math.min(this.#callBy, at);
  }

  /** Whether a call may be made before it is due. It counts as made. */
  allowsEarlyCall(reason: Reason, now: Millis): boolean {
    return this.#early.take(reason, now) === null;
  }

  noteCall(): void {
    this.#callBy = Infinity;
    this.#charged = null;
  }
}
