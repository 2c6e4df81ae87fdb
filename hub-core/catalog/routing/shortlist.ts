/**
 * Collects the best few scores and all near-ties of the best in one pass. Scores above the threshold are skipped, so
 * most candidates cost one comparison. The threshold never rises.
 */
import type { Strategy } from "./question.ts";
import { stickyCutoff, tieCutoff } from "./spread.ts";

export class Shortlist {
  readonly strategy: Strategy;
  readonly #size: number;
  /** The best rows so far, sorted by score. Equal scores keep their input order. */
  readonly #rows: number[] = [];
  readonly #scores: number[] = [];
  /** All rows that were within the threshold when they were offered. */
  readonly #near: number[] = [];
  readonly #nearScores: number[] = [];
  /** Highest score that counts as tied with the best so far. */
  #nearness = -Infinity;

  constructor(strategy: Strategy, size: number) {
    this.strategy = strategy;
    this.#size = size;
  }

  /** Adds a candidate whose score is within the threshold. Returns the new threshold. */
  offer(row: number, score: number): number {
    this.#near.push(row);
    this.#nearScores.push(score);
    const best = this.#scores[0];
    if (best === undefined || score < best) {
      this.#nearness = Math.max(tieCutoff(score, this.strategy), stickyCutoff(score));
    }
    this.#insert(row, score);
    return this.#scores.length < this.#size ? Infinity : Math.max(this.#nearness, this.#scores.at(-1) as number);
  }

  get best(): readonly number[] {
    return this.#rows;
  }

  get leastScore(): number {
    return this.#scores[0] ?? Infinity;
  }

  /** Returns the rows with a score of at most `cutoff`, in row order. */
  within(cutoff: number): number[] {
    return this.#near.filter((_, i) => (this.#nearScores[i] as number) <= cutoff);
  }

  #insert(row: number, score: number): void {
    const rows = this.#rows;
    const scores = this.#scores;
    if (rows.length === this.#size) {
      if (score >= (scores[rows.length - 1] as number)) return;
    } else {
      rows.push(row);
      scores.push(score);
    }
    let at = rows.length - 1;
    for (; at > 0 && (scores[at - 1] as number) > score; at--) {
      rows[at] = rows[at - 1] as number;
      scores[at] = scores[at - 1] as number;
    }
    rows[at] = row;
    scores[at] = score;
  }
}
