/** Keeps the part of an answer that many decisions have in common, so that it is built and encoded only once. */
import { BoundedCache } from "./cache.ts";
import type { Decision } from "./decide.ts";

/** These bounds keep the outcomes, and their JSON text at an edge, below a few megabytes. */
const MAX_RANKINGS = 2_048;
const MAX_TARGETS = 8_192;
const MAX_PER_RANKING = 8;
const MAX_SHARED_TARGETS = 8;

interface Entry<Outcome> {
  readonly decision: Decision;
  readonly outcome: Outcome;
}

export class SharedOutcomes<Outcome> {
  /** By the id of the ranking. Searching a short list is faster than building a key for each decision. */
  readonly #entries = new BoundedCache<Entry<Outcome>[], number>(MAX_RANKINGS, MAX_TARGETS);

  get(ranking: number, decision: Decision): Outcome | undefined {
    return this.#entries.get(ranking)?.find((entry) => isAlike(entry.decision, decision))?.outcome;
  }

  /** Returns false if the outcome is too large, or the ranking has enough already. */
  add(ranking: number, decision: Decision, outcome: Outcome): boolean {
    const entries = this.#entries.get(ranking) ?? [];
    if (entries.length >= MAX_PER_RANKING || decision.ranked.length > MAX_SHARED_TARGETS) return false;
    const targets = entries.reduce((sum, entry) => sum + entry.decision.ranked.length, decision.ranked.length);
    this.#entries.set(ranking, [...entries, { decision, outcome }], targets);
    return true;
  }
}

/** Within one ranking, the other rows follow from the first, and the tied rows from their number. */
function isAlike(a: Decision, b: Decision): boolean {
  const hasSameRows = a.ranked[0] === b.ranked[0] && a.ranked.length === b.ranked.length;
  const hasSameTies = a.equal.length === b.equal.length && a.marginMs === b.marginMs;
  const hasSameReason =
    a.by === b.by && a.spilled?.from === b.spilled?.from && a.spilled?.because === b.spilled?.because;
  return hasSameRows && hasSameTies && hasSameReason;
}
