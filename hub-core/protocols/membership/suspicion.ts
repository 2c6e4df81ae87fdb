/**
 * The suspicion of one incarnation of a member: its accusers, their evidence and the resulting timeout (Lifeguard,
 * Dadgar 2018 §IV-B).
 */
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import type { Evidence } from "../../base/wire/membership-messages.ts";

/** Maximum number of accusers recorded per suspicion. More would not shorten the timeout. */
export const MAX_ACCUSERS = 8;

export interface SuspicionRules {
  /** Number of independent accusers that fully confirm the suspicion. It is 1 if no other member can confirm. */
  readonly needed: number;
  /** Minimum silence before a hub is declared failed, regardless of confirmations. */
  readonly minMs: DurationMs;
  /** The timeout with a single accuser and no confirmations. */
  readonly maxMs: DurationMs;
  /** Time allowed for a refutation after enough accusers have reported closed sockets. */
  readonly settleMs: DurationMs;
  /** Time of the last sign of life that this hub received from the suspect. */
  readonly heardAt: Millis;
}

/**
 * The timeout falls logarithmically from `maxMs` to `minMs` as `confirmations` approaches `expected`. The first accuser
 * is not a confirmation.
 */
export function suspicionTimeoutMs(
  confirmations: number,
  expected: number,
  minMs: DurationMs,
  maxMs: DurationMs,
): DurationMs {
  if (expected < 1) return minMs;
  const share = Math.log(Math.min(confirmations, expected) + 1) / Math.log(expected + 1);
  return Math.max(minMs, maxMs - (maxMs - minMs) * share);
}

interface Accusation {
  evidence: Evidence;
  at: Millis;
}

export class Suspicion {
  readonly incarnation: number;
  /** The earliest start of the suspect's silence that any accuser reported. */
  #silentSince: Millis = Number.POSITIVE_INFINITY;
  readonly #accusations = new Map<HubId, Accusation>();

  constructor(incarnation: number) {
    this.incarnation = incarnation;
  }

  get silentSince(): Millis {
    return this.#silentSince;
  }

  get accusers(): readonly HubId[] {
    return [...this.#accusations.keys()];
  }

  has(accuser: HubId): boolean {
    return this.#accusations.has(accuser);
  }

  closedCount(): number {
    return this.#closedTimes().length;
  }

  /** Records an accusation. Returns true for a new accuser, or for stronger evidence from a known one. */
  accuse(from: HubId, evidence: Evidence, silentSince: Millis, now: Millis): boolean {
    const known = this.#accusations.get(from);
    if (known) {
      if (known.evidence === evidence || evidence === "silence") return false;
      known.evidence = evidence;
      known.at = now;
      return true;
    }
    if (this.#accusations.size >= MAX_ACCUSERS) return false;
    this.#accusations.set(from, { evidence, at: now });
    this.#silentSince = Math.min(this.#silentSince, silentSince);
    return true;
  }

  /**
   * Returns when the suspect will be declared failed. The deadline is earlier if enough accusers report closed sockets.
   */
  deadline({ needed, minMs, maxMs, settleMs, heardAt }: SuspicionRules): Millis {
    const timeout = suspicionTimeoutMs(this.#accusations.size - 1, needed - 1, minMs, maxMs);
    const bySilence = Math.max(this.#silentSince + timeout, heardAt + minMs);
    const settledAt = needed >= 2 ? this.#closedTimes()[needed - 1] : undefined;
    if (settledAt === undefined || heardAt > settledAt) return bySilence;
    return Math.min(bySilence, settledAt + settleMs);
  }

  /** A cheap lower bound for `deadline`. */
  earliestDeadline(minMs: DurationMs, settleMs: DurationMs): Millis {
    const settledAt = this.#closedTimes()[1];
    const bySilence = this.#silentSince + minMs;
    return settledAt === undefined ? bySilence : Math.min(bySilence, settledAt + settleMs);
  }

  /** Extends the suspicion after this hub was paused, because it could not receive a refutation during the pause. */
  postpone(byMs: DurationMs): void {
    this.#silentSince += byMs;
    for (const accusation of this.#accusations.values()) accusation.at += byMs;
  }

  #closedTimes(): Millis[] {
    return [...this.#accusations.values()]
      .filter((accusation) => accusation.evidence === "closed")
      .map((accusation) => accusation.at)
      .sort((a, b) => a - b);
  }
}
