/**
 * Notices timestamps that are too far in the future. The hub's clock does not follow them, so a wrong clock affects only
 * the keys that were written with it (STATE-16).
 */
import type { StateConfig } from "../../../base/config/hub-config.ts";
import type { Metrics } from "../../../base/telemetry/metrics.ts";
import { isoTime } from "../../../base/time/iso-time.ts";
import type { HubId, Millis } from "../../../base/types.ts";
import { millisOf, type Stamp } from "../clocks/hybrid-logical-clock.ts";
import type { EventualStatus } from "../requests.ts";

export class Skew {
  readonly #config: StateConfig;
  readonly #metrics: Metrics;
  #refused = 0;
  #last: { readonly hub: HubId; readonly aheadMs: number; readonly at: Millis } | null = null;
  /** True if the last rejection still has to be logged. */
  #isUnlogged = false;

  constructor(config: StateConfig, metrics: Metrics) {
    this.#config = config;
    this.#metrics = metrics;
    metrics.count("state_clock_skew_refused_total", 0);
  }

  admits(origin: HubId, stamp: Stamp, now: Millis): boolean {
    const aheadMs = millisOf(stamp) - now;
    if (aheadMs <= this.#config.maxClockSkewMs) return true;
    this.#refused += 1;
    this.#metrics.count("state_clock_skew_refused_total");
    // A wrong clock stamps many records, so log only when the offending hub changes.
    if (this.#last?.hub !== origin) this.#isUnlogged = true;
    this.#last = { hub: origin, aheadMs, at: now };
    return false;
  }

  /** Returns the rejection that still has to be logged, if any, and marks it as logged. */
  takeUnlogged(): { readonly hub: HubId; readonly aheadMs: number } | null {
    const unlogged = this.#isUnlogged ? this.#last : null;
    this.#isUnlogged = false;
    return unlogged;
  }

  get isDue(): boolean {
    return this.#isUnlogged;
  }

  status(): Pick<EventualStatus["clock"], "refused" | "last_refused" | "max_skew_ms"> {
    const last = this.#last;
    return {
      max_skew_ms: this.#config.maxClockSkewMs,
      refused: this.#refused,
      last_refused: last && { hub_id: last.hub, ahead_ms: last.aheadMs, at: isoTime(last.at) },
    };
  }
}
