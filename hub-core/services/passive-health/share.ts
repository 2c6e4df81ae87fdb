/**
 * The share of its new visitors that an endpoint keeps (PASSIVE-11). A suspicion or an ejection cuts it, and successes
 * restore it. The hub states it as a probability, because a quiet isolate sees too few visitors to count them.
 */

import type { DurationMs, Millis } from "../../base/types.ts";
import { type Caution, RETURN_MS } from "../traffic/samples.ts";

/**
 * An endpoint that recovers as soon as it is relieved may have been overloaded, or may stop again. It gets back only a
 * part of its former share, stays near that level for half of `overMs`, and then rises quickly, as a window of CUBIC does.
 */
const CAUTIOUS = { most: 0.4, ofFormer: 0.6, overMs: 45_000, power: 4 };
const RELAPSE_MS: DurationMs = 120_000;
const FIRST_AFTER_EJECTION = 0.3;
/** The share for each request that a doubted endpoint has served since its last failure. One suffices after a burst. */
const EARNED = { usually: 0.2, cautiously: 0.05 };
/**
 * Trials become more likely with each second without a sample, so that their number hardly depends on the traffic. Reads
 * that a peer can repeat come first. Other requests are at risk, and are used only if there are no such reads.
 */
const REPEATABLE = { afterMs: 0, perSecond: 0.06, most: 1 };
const AT_RISK = { afterMs: 35_000, perSecond: 0.01, most: 0.3 };
/** A young suspicion may be false, and a verdict needs a few more failures. */
const AT_RISK_WHILE_UNSURE = { afterMs: 4_000, perSecond: 0.1, most: 0.35 };

/** The judge's view of an endpoint after a report. */
export interface Standing {
  /** It is suspect or ejected. */
  readonly isDoubted: boolean;
  readonly isEjected: boolean;
  /** Its failures are still too few or too brief for a verdict. */
  readonly isUnsure: boolean;
  /** They have all happened at about one moment. */
  readonly isBurst: boolean;
  /** Its failures look like those of a queue. */
  readonly mayBeLoad: boolean;
  /** The requests that it has served since its last failure, as far as they show a recovery. */
  readonly served: number;
}

export interface Shares extends Pick<Caution, "trials"> {
  readonly share: number;
}

export class Share {
  /** Describes the failures that have caused the latest cut. */
  mayBeLoad = false;
  #cutAt: Millis = -Infinity;
  /** The share that it gets back at first. */
  #level = 1;
  /** Null while it has only trials. */
  #restoredAt: Millis | null = -Infinity;
  #wasEjected = false;
  #served = 0;
  #isUnsure = false;
  #isBurst = false;

  follow({ isDoubted, isEjected, isUnsure, isBurst, mayBeLoad, served }: Standing, now: Millis): void {
    if (isDoubted && this.#restoredAt !== null) {
      this.mayBeLoad = mayBeLoad;
      const isCautious = mayBeLoad || now - this.#cutAt < RELAPSE_MS;
      this.#level = isCautious ? Math.min(CAUTIOUS.most, CAUTIOUS.ofFormer * this.#restored(now)) : 1;
      [this.#cutAt, this.#restoredAt, this.#wasEjected] = [now, null, false];
    } else if (isDoubted && served === 0 && this.#served > 1) {
      this.#level = Math.min(CAUTIOUS.most, CAUTIOUS.ofFormer * this.#level);
      this.#cutAt = now;
    }
    this.#isUnsure = isUnsure;
    this.#isBurst = isBurst;
    this.#served = served;
    this.#wasEjected ||= isEjected;
    if (isDoubted || this.#restoredAt !== null) return;
    // The endpoint has not recovered, but its peers have turned out to be no better.
    if (served === 0) this.#level = 1;
    this.#restoredAt = served === 0 ? -Infinity : now;
  }

  /** True once it has all its visitors again, and a further failure would be no relapse. */
  isOver(now: Millis): boolean {
    return this.#restoredAt !== null && Math.abs(now - this.#cutAt) >= RELAPSE_MS && this.#restored(now) === 1;
  }

  /** True while the endpoint may be overloaded again, or its peers by its visitors. */
  mayQueue(now: Millis): boolean {
    return this.mayBeLoad && Math.abs(now - this.#cutAt) < CAUTIOUS.overMs;
  }

  /** True while it has only trials. */
  get isCut(): boolean {
    return this.#restoredAt === null;
  }

  get cutAt(): Millis {
    return this.#cutAt;
  }

  /** The endpoint has had no sample for `idleMs`, and none that could show its recovery for `untestedMs`. */
  at(now: Millis, idleMs: DurationMs, untestedMs: DurationMs): Shares {
    if (this.#restoredAt !== null) return { share: rounded(this.#restored(now)) };
    const { share, trials = 0 } = trialsAfter(idleMs, untestedMs, this.#isUnsure);
    const ceiling = this.#ceiling(now);
    const earned = Math.min(
      ceiling,
      this.#served * (ceiling < 1 ? EARNED.cautiously : this.#isBurst ? 1 : EARNED.usually),
    );
    return { share: rounded(Math.max(share, earned)), trials: this.#served > 0 ? 1 : trials };
  }

  #restored(now: Millis): number {
    return Math.min(this.#ceiling(now), this.#wasEjected ? returnedAfter(now - (this.#restoredAt ?? now)) : 1);
  }

  #ceiling(now: Millis): number {
    const part = Math.min(1, Math.abs(now - this.#cutAt) / CAUTIOUS.overMs);
    return this.#level + (1 - this.#level) * part ** CAUTIOUS.power;
  }
}

/** The shares of a doubted endpoint that has served nothing since its last failure. */
export function trialsAfter(idleMs: DurationMs, untestedMs: DurationMs, isUnsure = false): Shares {
  const rising = ({ afterMs, perSecond, most }: typeof AT_RISK, ms: DurationMs): number =>
    rounded(Math.min(most, (Math.max(0, ms - afterMs) * perSecond) / 1_000));
  return { share: rising(isUnsure ? AT_RISK_WHILE_UNSURE : AT_RISK, untestedMs), trials: rising(REPEATABLE, idleMs) };
}

/** The share of an endpoint whose ejection has ended `ms` ago. */
export function returnedAfter(ms: DurationMs): number {
  return rounded(Math.min(1, FIRST_AFTER_EJECTION + ((1 - FIRST_AFTER_EJECTION) * Math.abs(ms)) / RETURN_MS));
}

export function rounded(share: number): number {
  return Math.round(1_000 * share) / 1_000;
}
