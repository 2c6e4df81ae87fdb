/**
 * Judges writes and sticky keys apart from the other requests of a run (CANARY-13 to CANARY-15). A few writes vanish among
 * many reads. A few keys divide the requests by tenant instead of by chance, and may all fall on one side of the split.
 */
import type { DurationMs, Millis } from "../../base/types.ts";
import { evidenceOf, isConclusive, type Sample } from "../traffic/evidence.ts";
import { addFigures, noFigures, requestsOf } from "../traffic/figures.ts";
import type { Figures } from "../traffic/rows.ts";
import { addFindings, Comparison, countsOf, NO_FINDINGS, type Observed } from "./comparison.ts";
import { hasKey, isOfWrites } from "./marks.ts";
import type { Compared, Counts } from "./records.ts";

type Side = keyof Compared;
type Tally = Counts & { readonly refused: number };

/** A row, with the marks that its edge has given it. */
export interface Marked extends Observed {
  readonly cohort: number;
  readonly isSteered: boolean;
}

/** How long a rare request is awaited, or held against a version. */
export const PATIENCE_MS: DurationMs = 600_000;
/** Quiet isolates report seldom, so a shorter pause does not show that a version has no clients. */
const LEAST_QUIET_MS: DurationMs = 30_000;
/** A failure of the old version may begin an outage that reaches the new one later. */
const SHARED_WITHIN_MS: DurationMs = 60_000;
/** Each test here adds only a hundredth to the false stops of a run. */
const TESTS = 100;
/** Fewer requests at the old version show nothing about a key. */
const LEAST_PAST = 5;
const NOTHING: Tally = { requests: 0, failed: 0, slow: 0, refused: 0 };
/** Stands in for an old version that has had no such requests. Only a version that fails most of its own is worse. */
const ASSUMED: Tally = { requests: 100, failed: 25, slow: 100, refused: 100 };
const FAULTS = ["failed", "slow", "refused"] as const;
type Fault = (typeof FAULTS)[number];

const noSides = (): Record<Side, Figures> => ({ old: noFigures(), new: noFigures() });
const never = (): Record<Side, Millis> => ({ old: -Infinity, new: -Infinity });

/** The compared reads with a key, or the compared writes. */
class Stratum {
  readonly ofRun = noSides();
  ofStep = noSides();
  readonly seenAt = never();
  oldFailedAt: Millis = -Infinity;
}

/** The counts of one hub during one run. */
export class Cohorts {
  /** The requests of each cohort in the run, whether or not they are compared. */
  readonly #all = new Map<number, Record<Side, Figures>>();
  readonly #keyedReads = new Stratum();
  readonly #writes = new Stratum();
  readonly #writeComparison = new Comparison(null);
  #writeFindings = NO_FINDINGS;
  /** The compared requests of this step, and those of them that have a key. */
  #requests = { old: 0, new: 0 };
  #keyed = { old: 0, new: 0 };
  readonly #seenAt = never();
  #slowMs: DurationMs = Infinity;
  /** True if this step has had requests that could reach only one version. */
  hasSteered = false;

  /** Returns the rows that are to be compared. */
  sift(rows: readonly Marked[], slowMs: DurationMs, now: Millis): Marked[] {
    this.#slowMs = slowMs;
    // The test is valid only if a key is left out before its results are known. It may always be lenient with the new version.
    const excused = this.#keysThatFailAnyway();
    for (const { side, cohort, figures, isSteered } of rows) {
      this.hasSteered ||= isSteered;
      if (side === "old" || !isSteered) addFigures(this.#all.getOrInsertComputed(cohort, noSides)[side], figures);
    }
    const alone = this.#keysThatFailAlone();
    const compared = rows.filter(
      ({ side, cohort, isSteered }) => !isSteered && !excused.has(cohort) && !(side === "new" && alone.has(cohort)),
    );
    for (const row of compared) this.#count(row, now);
    const writes = compared.filter(({ cohort }) => isOfWrites(cohort));
    const found = writes.length > 0 && this.#writeComparison.add(writes, now);
    if (found) this.#writeFindings = addFindings(this.#writeFindings, found);
    return compared;
  }

  beginStep(): void {
    for (const stratum of [this.#keyedReads, this.#writes]) stratum.ofStep = noSides();
    this.#writeFindings = NO_FINDINGS;
    this.#requests = { old: 0, new: 0 };
    this.#keyed = { old: 0, new: 0 };
    this.hasSteered = false;
  }

  /** The figures that show that the new version fails more often, or null. */
  proof(now: Millis): Compared | null {
    const { errors, compared } = this.#writeFindings;
    if (isConclusive(errors, TESTS)) return compared;
    // The old version may have no such requests at the same moments, so its earlier ones count.
    for (const stratum of [this.#keyedReads, this.#writes]) {
      if (now - stratum.oldFailedAt <= SHARED_WITHIN_MS) continue;
      const old = this.#tally(stratum.ofRun.old);
      const fresh = this.#tally(stratum.ofStep.new);
      const usual = old.requests < LEAST_PAST ? ASSUMED : old;
      if (isProvenWorse(fresh, usual, "failed", TESTS)) return { old: countsIn(old), new: countsIn(fresh) };
    }
    return null;
  }

  /** The requests that the new version serves far worse, even if they are too few to prove it. */
  doubted(now: Millis): "writes" | "keys" | null {
    const isDoubtful = ({ ofRun, ofStep, seenAt }: Stratum): boolean => {
      const old = this.#tally(ofRun.old);
      const fresh = this.#tally(ofStep.new);
      const usual = old.requests === 0 ? ASSUMED : old;
      return (
        now - seenAt.new <= PATIENCE_MS && FAULTS.some((fault) => shareOf(fresh, fault) - shareOf(usual, fault) > 0.5)
      );
    };
    if (isDoubtful(this.#writes)) return "writes";
    return isDoubtful(this.#keyedReads) ? "keys" : null;
  }

  hasServedWrite(side: Side): boolean {
    const { requests, failed, refused } = this.#tally(this.#writes.ofRun[side]);
    return requests > failed + refused;
  }

  /** True if the old version serves writes, and has had one lately. */
  expectsWrites(now: Millis): boolean {
    return now - this.#writes.seenAt.old <= PATIENCE_MS && this.hasServedWrite("old");
  }

  /** The side that has had enough requests with keys, while the other has had none for as long as a step lasts. */
  sideOfAllKeys(least: number, stepMs: DurationMs, now: Millis): Side | null {
    const quietMs = Math.max(LEAST_QUIET_MS, stepMs);
    if (this.#keyed.new >= least && now - this.#seenAt.old >= quietMs) return "new";
    return this.#keyed.old >= least && now - this.#seenAt.new >= quietMs ? "old" : null;
  }

  get newRequests(): number {
    return this.#requests.new;
  }

  #count({ side, cohort, figures }: Marked, now: Millis): void {
    const { requests, failed } = this.#tally(figures);
    this.#requests[side] += requests;
    if (hasKey(cohort)) this.#keyed[side] += requests;
    if (requests > 0) this.#seenAt[side] = now;
    if (cohort === 0) return;
    const stratum = isOfWrites(cohort) ? this.#writes : this.#keyedReads;
    addFigures(stratum.ofRun[side], figures);
    addFigures(stratum.ofStep[side], figures);
    stratum.seenAt[side] = now;
    if (side === "old" && failed > 0) stratum.oldFailedAt = now;
  }

  /** The keys that did much worse than the others at the old version, and do no worse than that at the new one. */
  #keysThatFailAnyway(): Set<number> {
    const all = this.#tallies();
    const excused = all.filter(({ cohort, old, fresh }) => {
      const others = sumOf(peersOf(cohort, all).map((each) => each.old));
      const standsOut = others.requests >= LEAST_PAST && FAULTS.some((fault) => isWorse(old, others, fault));
      return hasKey(cohort) && standsOut && !hasDeclined(fresh, old);
    });
    return new Set(excused.map(({ cohort }) => cohort));
  }

  /** The keys that the old version has hardly seen, and that do badly at the new one, where all others do well. */
  #keysThatFailAlone(): Set<number> {
    const all = this.#tallies();
    const alone = all.filter(({ cohort, old, fresh }) => {
      if (!hasKey(cohort) || old.requests >= LEAST_PAST || hasDeclined(fresh, old)) return false;
      const peers = peersOf(cohort, all).filter((each) => each.fresh.requests > 0);
      const isAlone = (fault: Fault): boolean => peers.every((each) => isWorse(fresh, each.fresh, fault));
      return peers.length > 0 && FAULTS.some(isAlone);
    });
    // Two keys with different faults must not excuse each other.
    const hasRival = ({ cohort }: CohortTallies): boolean => peersOf(cohort, alone).length > 0;
    return new Set(alone.filter((each) => !hasRival(each)).map(({ cohort }) => cohort));
  }

  #tallies(): CohortTallies[] {
    return Array.from(this.#all, ([cohort, sides]) => ({
      cohort,
      old: this.#tally(sides.old),
      fresh: this.#tally(sides.new),
    }));
  }

  #tally(figures: Figures): Tally {
    if (requestsOf(figures) + figures.failovers + (figures.broken ?? 0) === 0) return NOTHING;
    return { ...countsOf(figures, this.#slowMs), refused: figures.statuses[3] as number };
  }
}

interface CohortTallies {
  readonly cohort: number;
  readonly old: Tally;
  readonly fresh: Tally;
}

/** Writes are compared only with writes. */
function peersOf(cohort: number, all: readonly CohortTallies[]): CohortTallies[] {
  return all.filter((each) => each.cohort !== cohort && isOfWrites(each.cohort) === isOfWrites(cohort));
}

function isWorse(a: Tally, b: Tally, fault: Fault): boolean {
  const share = shareOf(a, fault);
  const usual = shareOf(b, fault);
  // A share of more than a third cannot double, so half of the good requests must have become bad.
  return share > Math.min(2 * usual, (1 + usual) / 2) + 0.05;
}

function isProvenWorse(a: Tally, b: Tally, fault: Fault, tests: number): boolean {
  const badOf = (tally: Tally): Sample => ({ requests: tally.requests, bad: Math.min(tally.requests, tally[fault]) });
  return isWorse(a, b, fault) && isConclusive(evidenceOf(badOf(b), badOf(a)), tests);
}

/** Whether a key does clearly worse at the new version than it did at the old one. */
function hasDeclined(fresh: Tally, old: Tally): boolean {
  return FAULTS.some((fault) => isProvenWorse(fresh, old, fault, 1));
}

function shareOf(tally: Tally, fault: Fault): number {
  return tally[fault] / Math.max(1, tally.requests);
}

function sumOf(tallies: readonly Tally[]): Tally {
  const sum = (field: keyof Tally): number => tallies.reduce((total, each) => total + each[field], 0);
  return { requests: sum("requests"), failed: sum("failed"), slow: sum("slow"), refused: sum("refused") };
}

function countsIn({ requests, failed, slow }: Tally): Counts {
  return { requests, failed, slow };
}
