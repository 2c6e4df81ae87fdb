/** Probe statistics of one link: smoothed round-trip time and its variation (RFC 6298), and the loss rate. */
import type { DurationMs, Millis } from "../../base/types.ts";

/** Weight of a new sample in the mean and the variation (RFC 6298 §2). The loss rate adapts more slowly. */
const MEAN_GAIN = 1 / 8;
const SPREAD_GAIN = 1 / 4;
const LOSS_GAIN = 1 / 32;
const MEDIAN_OF = 3;
/**
 * Window of the minimum filter. Load only adds delay, so the minimum estimates the network's base delay (LEDBAT, RFC
 * 6817 §3.1.1).
 */
const LEAST_OF = 16;
const FASTEST_TIMEOUT_MS = 100;
/** Probe timeout before the first round-trip sample. */
const UNKNOWN_TIMEOUT_MS = 500;
/** Allowance for scheduling delays at both ends. */
const SLACK_MS = 50;

export class LinkQuality {
  #recent: DurationMs[] = [];
  #meanMs: DurationMs | null = null;
  #spreadMs: DurationMs = 0;
  #loss = 0;
  #sampledAt: Millis = Number.NEGATIVE_INFINITY;

  get rttMs(): DurationMs | null {
    return this.#meanMs;
  }

  /** The minimum recent round-trip time. Timeouts use the smoothed `rttMs`. */
  get leastMs(): DurationMs | null {
    return this.#recent.length === 0 ? null : Math.min(...this.#recent);
  }

  /** The minimum of the last few round trips, which follows a lasting change sooner. */
  get latestMs(): DurationMs {
    return Math.min(...this.#recent.slice(-MEDIAN_OF));
  }

  /** Smoothed fraction of lost probes, from 0 to 1. */
  get loss(): number {
    return this.#loss;
  }

  get sampledAt(): Millis {
    return this.#sampledAt;
  }

  /** Records a round-trip sample. Returns the median of the last three, which filters out a single delayed frame. */
  answered(rttMs: DurationMs, now: Millis): DurationMs {
    this.#sampledAt = now;
    this.#loss -= this.#loss * LOSS_GAIN;
    this.#recent = [...this.#recent.slice(1 - LEAST_OF), rttMs];
    const last = this.#recent.slice(-MEDIAN_OF);
    const median = last.sort((a, b) => a - b)[last.length >> 1] ?? rttMs;
    if (this.#meanMs === null) {
      this.#meanMs = median;
      this.#spreadMs = median / 2;
    } else {
      this.#spreadMs += SPREAD_GAIN * (Math.abs(this.#meanMs - median) - this.#spreadMs);
      this.#meanMs += MEAN_GAIN * (median - this.#meanMs);
    }
    return median;
  }

  lost(): void {
    this.#loss += (1 - this.#loss) * LOSS_GAIN;
  }

  /** The probe timeout: RFC 6298's retransmission timeout with a lower minimum, capped at `ceilingMs`. */
  timeoutMs(ceilingMs: DurationMs): DurationMs {
    if (this.#meanMs === null) return Math.min(UNKNOWN_TIMEOUT_MS, ceilingMs);
    return Math.min(Math.max(this.#meanMs + 4 * this.#spreadMs + SLACK_MS, FASTEST_TIMEOUT_MS), ceilingMs);
  }
}
