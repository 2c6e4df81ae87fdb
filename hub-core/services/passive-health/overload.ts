/**
 * The shares of a service's endpoints while they fail from their load (PASSIVE-13). A full cut would overload the next
 * endpoint, and then the first again. Each share therefore follows its endpoint's queue, as the window of TCP Vegas does.
 */

import type { DurationMs, Millis } from "../../base/types.ts";
import { LATE_MS, type Sample } from "../traffic/samples.ts";

/** The first share of an overloaded endpoint. */
const FIRST_LEVEL = 0.4;
const LEAST_LEVEL = 0.05;
/** A longer wait than this counts as a queue. */
const ACCEPTED_MS: DurationMs = 150;
/**
 * Each second of a queue lowers the share at once by `ofQueue`, and its level by `perSecond`. Edges learn a share some
 * seconds later, so stronger reactions would make the queues swing.
 */
const DECREASE = { ofQueue: 0.5, perSecond: 0.05 };
/** Without a queue the level rises, and faster with time. It needs about 45 s from `FIRST_LEVEL` to 1. */
const INCREASE = { perSecond: 0.004, doublesAfterMs: 15_000 };
/** An overload that returns within this time needs no new evidence. Shares that no report has renewed end after it. */
const REMEMBER_MS: DurationMs = 60_000;
/** The periods over which the present and the usual rate of samples are averaged. */
const RATES = { presentMs: 3_000, usualMs: 120_000 };

interface Level {
  level: number;
  share: number;
  /** Since when it has had no queue. */
  calmSince: Millis;
}

/** The shares of one service's endpoints, by their keys. */
export class Overload {
  readonly #levels = new Map<string, Level>();
  #steppedAt: Millis = -Infinity;
  /** The samples, each weighted by its age. */
  #counts = { present: 0, usual: 0 };
  readonly #countedSince: Millis;
  #countedAt: Millis;

  constructor(now: Millis) {
    this.#countedSince = now;
    this.#countedAt = now;
  }

  count(samples: readonly Sample[], now: Millis): void {
    const weight = (at: Millis, overMs: DurationMs): number => Math.exp(-Math.abs(now - at) / overMs);
    // A request that waits is reported several times.
    const firsts = samples.filter(({ result, ms }) => ms < LATE_MS || (result === "waiting" && ms === LATE_MS));
    const aged = (count: number, overMs: DurationMs): number =>
      firsts.reduce((sum, { at }) => sum + weight(at, overMs), count * weight(this.#countedAt, overMs));
    const { present, usual } = this.#counts;
    this.#counts = { present: aged(present, RATES.presentMs), usual: aged(usual, RATES.usualMs) };
    this.#countedAt = now;
  }

  /** Whether samples arrive at least twice as fast as usual, beyond chance. */
  get isSurging(): boolean {
    const watchedMs = RATES.usualMs * -Math.expm1(-Math.abs(this.#countedAt - this.#countedSince) / RATES.usualMs);
    const { present, usual } = this.#counts;
    const expected = (Math.max(0, usual - present) * RATES.presentMs) / Math.max(RATES.presentMs, watchedMs);
    return present > 2 * expected + 3 * Math.sqrt(expected + 1);
  }

  /** True during an overload, and for a while afterwards. */
  isRecent(now: Millis): boolean {
    return Math.abs(now - this.#steppedAt) < REMEMBER_MS;
  }

  /** The endpoint is overloaded. That changes nothing if its share is reduced already. */
  include(endpoint: string, now: Millis): void {
    if (!this.isRecent(now)) this.#levels.clear();
    if (this.#levels.size === 0) this.#steppedAt = now;
    const known = this.#levels.get(endpoint);
    if (known && known.level <= 2 * FIRST_LEVEL) return;
    this.#levels.set(endpoint, { level: FIRST_LEVEL, share: FIRST_LEVEL, calmSince: now });
  }

  /** The endpoint has a fault of its own. */
  exclude(endpoint: string): void {
    this.#levels.delete(endpoint);
  }

  /** Takes the wait in the queue of each endpoint that has recent samples. */
  step(queues: ReadonlyMap<string, DurationMs>, now: Millis): void {
    if (!this.isRecent(now)) this.#levels.clear();
    if (this.#levels.size === 0) return;
    const seconds = Math.abs(now - this.#steppedAt) / 1_000;
    this.#steppedAt = now;
    // Visitors gain only from a queue that is shorter than theirs.
    const shortestMs = queues.size > 1 ? Math.min(...queues.values()) : 0;
    for (const [endpoint, ms] of queues)
      if (ms - shortestMs > ACCEPTED_MS && !this.#levels.has(endpoint))
        this.#levels.set(endpoint, { level: 1, share: 1, calmSince: now });
    for (const [endpoint, own] of this.#levels) {
      const queue = Math.max(0, (queues.get(endpoint) ?? 0) - shortestMs - ACCEPTED_MS) / 1_000;
      if (queue > 0) {
        own.level = Math.max(LEAST_LEVEL, own.level * Math.exp(-DECREASE.perSecond * Math.min(1, queue) * seconds));
        own.calmSince = now;
      } else own.level += INCREASE.perSecond * (1 + ((now - own.calmSince) / INCREASE.doublesAfterMs) ** 2) * seconds;
      own.share = Math.min(1, own.level) / (1 + DECREASE.ofQueue * queue);
      if (own.share === 1) this.#levels.delete(endpoint);
    }
  }

  /** The endpoints whose shares are reduced. */
  shares(now: Millis): ReadonlyMap<string, Pick<Level, "share">> {
    if (!this.isRecent(now)) this.#levels.clear();
    return this.#levels;
  }
}
