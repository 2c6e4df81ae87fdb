/** Limits each caller's write rate, so that a runaway client cannot starve the others. */

import { type Caller, flowOf } from "../../base/caller.ts";
import type { LimitsConfig } from "../../base/config/hub-config.ts";
import { type Reply, refused } from "../../base/problem.ts";
import type { Drops } from "../../base/telemetry/drops.ts";
import { isoTime } from "../../base/time/iso-time.ts";
import { RateLimit } from "../../base/time/rate-limit.ts";
import type { DurationMs, Millis } from "../../base/types.ts";

/**
 * A caller may use the write allowance of this period in one burst, for example to register all its clusters at once.
 */
const BURST_MS: DurationMs = 10_000;

export class WriteRate {
  readonly #limits: LimitsConfig;
  readonly #rate: RateLimit;
  /** No cluster or lease may expire because its caller sends too much else, so each has this rate besides (LOAD-7). */
  readonly #signsOfLife = new RateLimit({ perSecond: () => 4, burstMs: 250 });

  constructor(limits: LimitsConfig, drops: Drops) {
    this.#limits = limits;
    this.#rate = new RateLimit({ perSecond: () => limits.maxWritesPerSecond, burstMs: BURST_MS, drops });
  }

  /**
   * Returns 429, or null to proceed. Callers are identified by token subject or token id. Unidentified callers share
   * one bucket. `subject` is the existing cluster or lease that the write keeps alive.
   */
  refusal(caller: Caller | undefined, subject: string | null, now: Millis): Reply | null {
    const freesAt = this.#rate.take(flowOf(caller)[1], now);
    if (freesAt === null) return null;
    if (subject !== null && this.#signsOfLife.take(subject, now) === null) return null;
    const max = this.#limits.maxWritesPerSecond;
    const detail = `This hub takes ${max} writes per second from one caller, with bursts of ten times that number. Nothing was applied.`;
    const extra = { limit: max, frees_at: isoTime(Math.ceil(freesAt)) };
    return refused(429, "rate_limited", detail, extra);
  }

  cleanUp(now: Millis): number {
    return this.#rate.cleanUp(now) + this.#signsOfLife.cleanUp(now);
  }

  /** Returns the usage of the busiest caller. */
  usage(now: Millis): { readonly used: number; readonly max: number } {
    const max = this.#limits.maxWritesPerSecond;
    return { used: Math.round(this.#rate.used(now) * max), max };
  }
}
