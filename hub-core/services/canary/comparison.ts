/** Cuts the traffic that reaches one hub into periods, and compares the two versions within each (CANARY-3, CANARY-4). */

import type { DurationMs, Millis, RegionId } from "../../base/types.ts";
import { addEvidence, evidenceOf, NO_EVIDENCE } from "../traffic/evidence.ts";
import { addFigures, errorsOf, noFigures, percentileOf, requestsOf } from "../traffic/figures.ts";
import type { Figures } from "../traffic/rows.ts";
import type { CanaryReport, Compared, Counts } from "./records.ts";

export type Findings = Pick<CanaryReport, "compared" | "errors" | "latency">;

/** The figures of one cluster. */
export interface Observed {
  readonly side: keyof Compared;
  readonly region: RegionId;
  readonly figures: Figures;
}

/** Requests that are further apart say nothing about each other. */
const LONGEST_PERIOD_MS: DurationMs = 60_000;
/** An edge tries an ejected cluster at least this often. */
const DOUBT_MS: DurationMs = 60_000;
/** Leaves room for a new version that runs on another continent. */
const SLOW_MARGIN_MS: DurationMs = 250;

const NO_COUNTS: Counts = { requests: 0, failed: 0, slow: 0 };
const NOT_COMPARED: Compared = { old: NO_COUNTS, new: NO_COUNTS };
export const NO_FINDINGS: Findings = { compared: NOT_COMPARED, errors: NO_EVIDENCE, latency: NO_EVIDENCE };

export class Comparison {
  readonly #givenSlowMs: DurationMs | null;
  /** The old version's responses in all earlier periods. */
  readonly #usual = noFigures();
  #slowMs: DurationMs;
  /** The open period, by the region of the clusters. */
  readonly #period = new Map<RegionId, Compared>();
  #openedAt: Millis = 0;
  /** The regions in which the latest period with requests of the old version had a failure. */
  readonly #failedAt = new Map<RegionId, Millis>();

  constructor(slowMs: DurationMs | null) {
    this.#givenSlowMs = slowMs;
    this.#slowMs = slowMs ?? SLOW_MARGIN_MS;
  }

  /** A request that takes longer is slow. */
  get slowMs(): DurationMs {
    return this.#slowMs;
  }

  /** A period ends as soon as both versions have had requests. Returns its findings then, and otherwise null. */
  add(observed: readonly Observed[], now: Millis): Findings | null {
    if (Math.abs(now - this.#openedAt) > LONGEST_PERIOD_MS) this.#period.clear();
    if (this.#period.size === 0) this.#openedAt = now;
    for (const { side, region, figures } of observed) {
      const counted = { ...NOT_COMPARED, [side]: countsOf(figures, this.#slowMs) };
      this.#period.set(region, addCompared(this.#period.get(region) ?? NOT_COMPARED, counted));
      if (side === "old") addFigures(this.#usual, figures);
    }
    if (!hasBoth([...this.#period.values()].reduce(addCompared, NOT_COMPARED))) return null;
    const findings = this.#groups(now).filter(hasBoth).map(findingsOf);
    this.#close(now);
    return findings.length > 0 ? findings.reduce(addFindings) : null;
  }

  /**
   * In an outage of one region, edges eject the old version's cluster first, because it has more requests. The new
   * version would then fail alone. So after a failure of the old version, a region is compared only within itself.
   */
  #groups(now: Millis): Compared[] {
    const doubtful: Compared[] = [];
    let others = NOT_COMPARED;
    for (const [region, compared] of this.#period) {
      if (now - (this.#failedAt.get(region) ?? -Infinity) <= DOUBT_MS) doubtful.push(compared);
      else others = addCompared(others, compared);
    }
    // The new version may run in a region of its own.
    const isAlone = others.new.requests > 0 && others.old.requests === 0;
    return isAlone ? [doubtful.reduce(addCompared, others)] : [...doubtful, others];
  }

  /** The test is valid only if the groups and the limit are chosen before a period begins. */
  #close(now: Millis): void {
    for (const [region, { old }] of this.#period) {
      if (old.failed > 0) this.#failedAt.set(region, now);
      else if (old.requests > 0) this.#failedAt.delete(region);
    }
    this.#period.clear();
    this.#slowMs = this.#givenSlowMs ?? 2 * percentileOf(this.#usual, 90) + SLOW_MARGIN_MS;
  }
}

export function addFindings(a: Findings, b: Findings): Findings {
  return {
    compared: addCompared(a.compared, b.compared),
    errors: addEvidence(a.errors, b.errors),
    latency: addEvidence(a.latency, b.latency),
  };
}

/**
 * Counts each request for the cluster that it tried first. Otherwise a page that fails in both versions would count
 * against the new one for all visitors, because their retries end there.
 */
export function countsOf(figures: Figures, slowMs: DurationMs): Counts {
  const { failovers, latency, retries = { attempts: 0, failed: 0 } } = figures;
  let slow = 0;
  for (const bucket in latency) if (Number(bucket) > slowMs) slow += latency[bucket] as number;
  const requests = Math.max(figures.broken ?? 0, requestsOf(figures) + failovers - retries.attempts);
  const within = (count: number): number => Math.min(requests, Math.max(0, count));
  return {
    requests,
    failed: within(errorsOf(figures) + failovers - retries.failed),
    // The duration of a retry includes the attempts before it.
    slow: within(slow - retries.attempts),
  };
}

function findingsOf(compared: Compared): Findings {
  const about = (kind: "failed" | "slow") =>
    evidenceOf(
      { requests: compared.old.requests, bad: compared.old[kind] },
      { requests: compared.new.requests, bad: compared.new[kind] },
    );
  return { compared, errors: about("failed"), latency: about("slow") };
}

function hasBoth(compared: Compared): boolean {
  return compared.old.requests > 0 && compared.new.requests > 0;
}

function addCompared(a: Compared, b: Compared): Compared {
  return { old: addCounts(a.old, b.old), new: addCounts(a.new, b.new) };
}

function addCounts(a: Counts, b: Counts): Counts {
  return { requests: a.requests + b.requests, failed: a.failed + b.failed, slow: a.slow + b.slow };
}
