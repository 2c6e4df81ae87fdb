/**
 * Compares what the visitors of both versions get during one step, beyond 5xx and response times (CANARY-10). Each visitor
 * counts once, because a scanner stays on its side of the split and asks for many pages that do not exist.
 */

import { addEvidence, evidenceOf, isConclusive, NO_EVIDENCE } from "../traffic/evidence.ts";
import { requestsOf } from "../traffic/figures.ts";
import type { Figures } from "../traffic/rows.ts";
import { type Sample, WAITING_MARKS_MS } from "../traffic/samples.ts";
import type { Compared } from "./records.ts";

type Side = keyof Compared;

const MAX_VISITORS = 4_096;
/** This test adds only a hundredth to the false stops of a run, for each hub and step. */
const TESTS = 100;

const noCounts = () => ({ old: { requests: 0, bad: 0 }, new: { requests: 0, bad: 0 } });

export class VisitorComparison {
  readonly #seen = new Set<number>();
  #period = noCounts();
  readonly #visitors = noCounts();
  readonly #samples = noCounts();
  /** All responses, and those with a 4xx. They include the requests of `/proxy`, which has no samples. */
  readonly #responses = noCounts();
  #evidence = NO_EVIDENCE;

  /** The figures that show that the new version is worse, or null. */
  get proof(): Compared | null {
    const of = (side: Side) => ({ requests: this.#visitors[side].requests, failed: this.#visitors[side].bad, slow: 0 });
    return isConclusive(this.#evidence, TESTS) ? { old: of("old"), new: of("new") } : null;
  }

  /** True if the new version serves far fewer of its requests, even if too few visitors have come to prove it. */
  get isDoubtful(): boolean {
    return [this.#samples, this.#responses].some(
      (counts) => counts.new.bad / counts.new.requests - counts.old.bad / counts.old.requests > 0.5,
    );
  }

  count(side: Side, figures: Figures): void {
    this.#responses[side].requests += requestsOf(figures);
    this.#responses[side].bad += figures.statuses[3] as number;
  }

  add(side: Side, { visitor, result, ms, isRepeat }: Sample): void {
    // The figures have every 5xx, and their comparison allows for the outage of a region.
    if (isRepeat || result === "failed" || (result === "waiting" && ms !== WAITING_MARKS_MS[1])) return;
    if (this.#seen.size >= MAX_VISITORS) this.#seen.clear();
    for (const counts of this.#seen.has(visitor) ? [this.#samples] : [this.#samples, this.#visitors, this.#period]) {
      counts[side].requests += 1;
      counts[side].bad += Number(result !== "served");
    }
    this.#seen.add(visitor);
  }

  /** Call after each report. */
  closePeriod(): void {
    const period = this.#period;
    if (period.old.requests === 0 || period.new.requests === 0) return;
    this.#evidence = addEvidence(this.#evidence, evidenceOf(period.old, period.new));
    this.#period = noCounts();
  }
}
