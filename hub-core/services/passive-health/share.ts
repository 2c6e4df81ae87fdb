/**
 * The share of its new visitors that an endpoint keeps (PASSIVE-11). A suspicion or an ejection cuts it, and successes
 * restore it. The hub states it as a probability, because a quiet isolate sees too few visitors to count them.
 */

import type { DurationMs, Millis } from "../../base/types.ts";
import { RETURN_MS } from "../traffic/findings.ts";

/**
 * An endpoint that was slow or has relapsed may be overloaded, or may stop again. It gets back only a part of its former
 * share, stays near that level for half of `overMs`, and then rises quickly, as a window of CUBIC does.
 */
const CAUTIOUS = { most: 0.4, ofFormer: 0.6, overMs: 45_000, power: 4 };
export const RELAPSE_MS: DurationMs = 120_000;
const FIRST_AFTER_EJECTION = 0.3;
/** The share for each request that a doubted endpoint has served since its last failure. */
const EARNED = { afterBurst: 1, usually: 0.2, cautiously: 0.05 };
/**
 * Trials become more likely with each second without a sample, so that their number hardly depends on the traffic. Reads
 * that a peer can repeat come first. Other requests are at risk, and are used only if there are no such reads.
 */
const REPEATABLE = { afterMs: 0, perSecond: 0.06, most: 1 };
const AT_RISK = { afterMs: 35_000, perSecond: 0.01, most: 0.3 };
/** A young suspicion may be false, and a verdict needs a few more failures. */
const AT_RISK_WHILE_UNSURE = { afterMs: 4_000, perSecond: 0.1, most: 0.35 };

/** The judge's view of an endpoint after a report. */
interface Standing {
  /** It is suspect or ejected, and has not recovered. */
  readonly isDoubted: boolean;
  readonly isEjected: boolean;
  /** Its failures are still too few or too brief for a verdict, and no repeatable read could show more. */
  readonly isUnsure: boolean;
  /** They have all happened at about one moment. */
  readonly isBurst: boolean;
  /** They look like those of a queue. */
  readonly mayBeLoad: boolean;
  /** Some came after a response had begun. No peer can repeat such a trial, so every trial is at risk. */
  readonly breaksBodies: boolean;
  /** The requests that it has served since its last failure, as far as they show a recovery. */
  readonly served: number;
  /** The start of the latest of those requests, or else of the last failure. */
  readonly testedAt: Millis;
}

/** The fields of a `Caution`. */
export interface Shares {
  readonly share: number;
  readonly trials?: number;
}

export class Share {
  /** Describes the failures that have caused the latest cut. */
  mayBeLoad = false;
  cutAt: Millis = -Infinity;
  /** The latest cut has led to an ejection. */
  wasEjected = false;
  /** The share that it gets back at first. */
  #level = 1;
  /** Null while it has only trials. */
  #restoredAt: Millis | null = -Infinity;
  #standing: Pick<Standing, "served" | "testedAt"> & Partial<Standing> = { served: 0, testedAt: 0 };

  /** True while it has only trials. */
  get isCut(): boolean {
    return this.#restoredAt === null;
  }

  follow(standing: Standing, now: Millis): void {
    const { isDoubted, isEjected, mayBeLoad, served } = standing;
    if (isDoubted && !this.isCut) {
      const isCautious = mayBeLoad || now - this.cutAt < RELAPSE_MS;
      this.#level = isCautious ? lowered(this.#restored(now)) : 1;
      this.mayBeLoad = mayBeLoad;
      this.cutAt = now;
      this.#restoredAt = null;
      this.wasEjected = false;
    } else if (isDoubted && served === 0 && this.#standing.served > 1) {
      // It has relapsed during its trials.
      this.#level = lowered(this.#level);
      this.cutAt = now;
    } else if (!isDoubted) this.#restoredAt ??= now;
    this.wasEjected ||= isEjected && this.isCut;
    this.#standing = standing;
  }

  /** True while the endpoint may be overloaded again, or its peers by its visitors. */
  mayQueue(now: Millis): boolean {
    return this.mayBeLoad && Math.abs(now - this.cutAt) < CAUTIOUS.overMs;
  }

  /** True once it has all its visitors again, and a further failure would be no relapse. */
  isOver(now: Millis): boolean {
    return !this.isCut && Math.abs(now - this.cutAt) >= RELAPSE_MS && this.#restored(now) === 1;
  }

  /** The endpoint has had no sample since `sampledAt`, and its state dates from `changedAt`. */
  at(now: Millis, sampledAt: Millis, changedAt: Millis): Shares {
    if (!this.isCut) return { share: rounded(this.#restored(now)) };
    const { served, testedAt, isUnsure, isBurst, breaksBodies } = this.#standing;
    const { share, trials } = trialsAfter(now - sampledAt, now - Math.max(changedAt, testedAt), isUnsure);
    const ceiling = this.#ceiling(now);
    const earned = served * (ceiling < 1 ? EARNED.cautiously : isBurst ? EARNED.afterBurst : EARNED.usually);
    return {
      share: rounded(Math.max(share, Math.min(ceiling, earned))),
      trials: breaksBodies ? 0 : served > 0 ? 1 : trials,
    };
  }

  #restored(now: Millis): number {
    return Math.min(this.#ceiling(now), this.wasEjected ? returnedAfter(now - (this.#restoredAt ?? now)) : 1);
  }

  #ceiling(now: Millis): number {
    const part = Math.min(1, Math.abs(now - this.cutAt) / CAUTIOUS.overMs);
    return part === 1 ? 1 : this.#level + (1 - this.#level) * part ** CAUTIOUS.power;
  }
}

function lowered(share: number): number {
  return Math.min(CAUTIOUS.most, CAUTIOUS.ofFormer * share);
}

/** The shares of a doubted endpoint that has had no sample for `idleMs`, and none that could show a recovery for `untestedMs`. */
export function trialsAfter(idleMs: DurationMs, untestedMs: DurationMs, isUnsure = false): Required<Shares> {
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
