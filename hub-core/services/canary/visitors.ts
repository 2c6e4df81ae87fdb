/**
 * Compares what the visitors of both versions get during one step, beyond 5xx and response times (CANARY-10). Each visitor
 * counts once, because a scanner stays on its side of the split and asks for many pages that do not exist.
 *
 * A step moves visitors who hold the pages and sessions of the old version, and a good version refuses their requests. So a
 * refusal that the move may explain counts only against a version that serves nobody.
 */

import type { DurationMs, Millis } from "../../base/types.ts";
import { addEvidence, evidenceOf, isConclusive, NO_EVIDENCE } from "../traffic/evidence.ts";
import { requestsOf } from "../traffic/figures.ts";
import type { Figures } from "../traffic/rows.ts";
import { type Sample, WAITING_MARKS_MS } from "../traffic/samples.ts";
import type { Compared } from "./records.ts";

type Side = keyof Compared;
type Counts = Record<Side, { requests: number; bad: number }>;

const MAX_VISITORS = 4_096;
/** Both tests together add only a hundredth to the false stops of a run, for each hub and step. */
const TESTS = 200;
/** Moved visitors reload their pages and sign in again within this time, and a good version serves those requests. */
const RECOVERY_MS: DurationMs = 30_000;
const NEARLY_ALL = 0.95;

const noCounts = (): Counts => ({ old: { requests: 0, bad: 0 }, new: { requests: 0, bad: 0 } });

export class VisitorComparison {
  readonly #seen = new Set<number>();
  readonly #withoutMoves = new VisitorTest();
  readonly #withMoves = new VisitorTest();
  readonly #samples = noCounts();
  /** All responses, and those with a 4xx. They include the requests of `/proxy`, which has no samples. */
  readonly #responses = noCounts();
  /** The times of the new version's first and last sample. */
  #from: Millis = Infinity;
  #until: Millis = -Infinity;

  /** The figures that show that the new version is worse, or null. */
  get proof(): Compared | null {
    const servesNobody = shareOf(this.#responses.new) >= NEARLY_ALL && this.#until - this.#from >= RECOVERY_MS;
    return this.#withoutMoves.proof ?? (servesNobody ? this.#withMoves.proof : null);
  }

  /** True if the new version serves far fewer of its requests, even if too few visitors have come to prove it. */
  get isDoubtful(): boolean {
    return [this.#samples, this.#responses].some((counts) => shareOf(counts.new) - shareOf(counts.old) > 0.5);
  }

  count(side: Side, figures: Figures): void {
    this.#responses[side].requests += requestsOf(figures);
    this.#responses[side].bad += figures.statuses[3] as number;
  }

  add(side: Side, { visitor, at, result, refusal, ms, isRepeat }: Sample): void {
    // The figures have every 5xx, and their comparison allows for the outage of a region.
    if (isRepeat || result === "failed" || (result === "waiting" && ms !== WAITING_MARKS_MS[1])) return;
    if (side === "new") [this.#from, this.#until] = [Math.min(this.#from, at), Math.max(this.#until, at)];
    const isBlamed = result !== "served" && refusal !== "move";
    countIn(this.#samples, side, isBlamed);
    // A missing script follows a page that was served, so it counts beside the visitor's first request.
    const key = 2 * visitor + Number(refusal === "file");
    if (this.#seen.has(key)) return;
    if (this.#seen.size >= MAX_VISITORS) this.#seen.clear();
    this.#seen.add(key);
    this.#withoutMoves.add(side, isBlamed);
    this.#withMoves.add(side, result !== "served");
  }

  /** Call after each report. */
  closePeriod(): void {
    this.#withoutMoves.closePeriod();
    this.#withMoves.closePeriod();
  }
}

class VisitorTest {
  readonly #all = noCounts();
  #period = noCounts();
  #evidence = NO_EVIDENCE;

  get proof(): Compared | null {
    const of = (side: Side) => ({ requests: this.#all[side].requests, failed: this.#all[side].bad, slow: 0 });
    return isConclusive(this.#evidence, TESTS) ? { old: of("old"), new: of("new") } : null;
  }

  add(side: Side, isBad: boolean): void {
    for (const counts of [this.#all, this.#period]) countIn(counts, side, isBad);
  }

  closePeriod(): void {
    const period = this.#period;
    if (period.old.requests === 0 || period.new.requests === 0) return;
    this.#evidence = addEvidence(this.#evidence, evidenceOf(period.old, period.new));
    this.#period = noCounts();
  }
}

function countIn(counts: Counts, side: Side, isBad: boolean): void {
  counts[side].requests += 1;
  counts[side].bad += Number(isBad);
}

function shareOf({ requests, bad }: Counts[Side]): number {
  return bad / requests;
}
