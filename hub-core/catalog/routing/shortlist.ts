/**
 * Finds the best clusters in one pass, and groups them into levels. A level is a group of clusters whose scores count
 * as equal. Levels are always complete, so that a cluster's id never decides whether it is in one.
 */
import type { CandidateTable } from "./candidate-table.ts";
import type { DecisionInputs } from "./explain.ts";
import { type LatencyColumn, slotAt } from "./latency-column.ts";
import type { Strategy } from "./question.ts";
import type { Verdicts } from "./rules.ts";
import { tieCutoff } from "./score.ts";

export interface Scored {
  readonly row: number;
  readonly score: number;
}

/** Rows of the table. */
export type Level = readonly number[];

/** Returns the score of an eligible candidate. The sum has no rounding error (see score.ts). */
export function scoreAt(table: CandidateTable, latency: LatencyColumn, strategy: Strategy, row: number): number {
  return (latency.terms[slotAt(table, latency, row)] as number) + (table.fixed[strategy][row] as number);
}

/** Returns eligible rows that include the `size` best, and all that tie with one of those. */
export function shortlistOf(
  { table, verdicts, latency, strategy }: DecisionInputs,
  fixed: Float32Array,
  size: number,
): Scored[] {
  const { byTraits, byState } = verdicts;
  const slotOf = latency.slotOf ?? table.locationOf;
  const scan = { byTraits, byState, traitsOf: table.traitsOf, slotOf, terms: latency.terms };
  const found: Scored[] = [];
  const least: number[] = [];
  // The threshold only falls, so most candidates cost one comparison.
  let threshold = Infinity;
  for (let row = nextWithin(scan, fixed, 0, threshold); row < table.size;) {
    const score = (scan.terms[slotOf[row] as number] as number) + (fixed[row] as number);
    found.push({ row, score });
    // A list of all rows needs no threshold, and sorting it this way would take quadratic time.
    if (size < table.size) insertSorted(least, score, size);
    if (least.length === size) threshold = tieCutoff(least[size - 1] as number, strategy);
    row = nextWithin(scan, fixed, row + 1, threshold);
  }
  return found.filter(({ score }) => score <= threshold);
}

interface Scan extends Pick<Verdicts, "byTraits" | "byState">, Pick<LatencyColumn, "terms"> {
  readonly traitsOf: Int32Array;
  readonly slotOf: Int32Array;
}

/**
 * Returns the first eligible row at or after `from` with a score of at most `threshold`, or the row count if there is
 * none.
 */
function nextWithin(scan: Scan, fixed: Float32Array, from: number, threshold: number): number {
  const { byTraits, byState, traitsOf, slotOf, terms } = scan;
  // This is the hot loop, so `scoreAt` and `removedBy` are inlined.
  for (let row = from; row < fixed.length; row++) {
    const score = (terms[slotOf[row] as number] as number) + (fixed[row] as number);
    if (score <= threshold && byState[row] === 0 && byTraits[traitsOf[row] as number] === 0) return row;
  }
  return fixed.length;
}

/** Keeps the `size` lowest values in ascending order. */
function insertSorted(sorted: number[], value: number, size: number): void {
  if (sorted.length === size && value >= (sorted[size - 1] as number)) return;
  let at = Math.min(sorted.length, size - 1);
  for (; at > 0 && (sorted[at - 1] as number) > value; at--) sorted[at] = sorted[at - 1] as number;
  sorted[at] = value;
}

/**
 * Returns the best levels, until they have `size` rows. Each begins at the lowest score that remains. `absent` are
 * the scores of clusters that can begin a level but are in none, so that their absence does not regroup the others.
 */
export function levelsOf(
  scored: readonly Scored[],
  absent: readonly number[],
  strategy: Strategy,
  size: number,
): Level[] {
  const levels: Level[] = [];
  for (let above = -Infinity, count = 0; count < size && count < scored.length;) {
    let least = Infinity;
    for (const { score } of scored) if (score > above && score < least) least = score;
    for (const score of absent) if (score > above && score < least) least = score;
    const cutoff = tieCutoff(least, strategy);
    const level: number[] = [];
    for (const { row, score } of scored) if (score > above && score <= cutoff) level.push(row);
    if (level.length > 0) levels.push(level);
    count += level.length;
    above = cutoff;
  }
  return levels;
}
