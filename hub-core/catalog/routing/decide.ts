/**
 * Draws a client's cluster and its alternatives from the shares, with weighted rendezvous hashing (Thaler & Ravishankar
 * 1998; weights after Schindelhauer & Schomaker 2005). The clusters run a race. Each has a distance of −ln(u), where u
 * is a hash of the client's key and the cluster's id, and its weight is its speed. Removing a cluster moves only the
 * keys that it had won.
 */
import { hash32 } from "../../base/random.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import type { CandidateTable } from "./candidate-table.ts";
import type { DecisionInputs } from "./explain.ts";
import { MAX_LIMIT } from "./question.ts";
import type { SelectedBy } from "./selection.ts";
import { type Pool, type Ranking, roomWithout, type SpillReason, sharesOf } from "./shares.ts";
import { insertSorted } from "./shortlist.ts";

export interface Decision {
  /** Rows of the table: the chosen one first, then those to fail over to, `limit` in all. */
  readonly ranked: readonly number[];
  readonly by: SelectedBy;
  /**
   * Rows whose scores are within the margin of the best, over which clients are spread. Empty if the client was
   * spilled.
   */
  readonly equal: readonly number[];
  readonly marginMs: DurationMs;
  /** The cluster from which the client was spilled and the reason, or null. */
  readonly spilled: { readonly from: number; readonly because: SpillReason } | null;
}

/** Length of the short ranking, which is cheaper to compute and is enough for most requests. */
const FEW = 8;
/** Hash salts that make a client's further draws independent of the race. */
const STAYS = 0x5bd1e995;
const FINDS_ROOM = 0x1b873593;
const OVERFLOWS = 0x2545f491;

/** Returns the size of the ranking needed to answer with `limit` clusters. */
export function breadthOf(limit: number): number {
  return limit <= FEW ? FEW : MAX_LIMIT;
}

/** `key` is the sticky key, or else the id of the decision. Returns null if no cluster is eligible. */
export function decide(
  basis: DecisionInputs & { readonly ranking: Ranking },
  key: string,
  limit: number,
  now: Millis,
): Decision | null {
  const { table, ranking } = basis;
  if (ranking.levels.length === 0) return null;
  const { equal, marginMs, isSticky } = ranking;
  const shares = sharesOf(basis, ranking, now);
  const hash = hash32(key);
  const count = Math.max(1, Math.min(MAX_LIMIT, limit));
  const order: number[] = [];
  race(table, shares.homes, hash, order, count, null);
  const home = order[0] as number;
  const spilling = shares.spilling.get(home);
  const stays = !spilling || drawOf(table, home, hash ^ STAYS) < spilling.keeps;
  const room = stays && count > 1 ? roomWithout(basis, ranking, shares, home) : shares.room;
  const hasRoom = room.rest < 1 && drawOf(table, home, hash ^ FINDS_ROOM) >= room.rest;
  const ranked = stays || (!hasRoom && spilling.takesRest) ? [home] : [];
  if (hasRoom) race(table, room, hash, ranked, count, headStartOf(table, shares.homes, home, hash));
  else if (ranked.length === 0) race(table, shares.overflow, hash ^ OVERFLOWS, ranked, 1, null);
  // The race of the homes has already ordered the first level.
  const isFirstKnown = shares.homes === shares.levels[0];
  for (const row of isFirstKnown ? order : []) if (ranked.length < count && !ranked.includes(row)) ranked.push(row);
  for (let i = Number(isFirstKnown); i < shares.levels.length && ranked.length < count; i++)
    race(table, shares.levels[i] as Pool, hash, ranked, count, null);
  if (stays)
    return {
      ranked,
      by: equal.length === 1 ? "score" : isSticky ? "sticky" : "spread",
      equal,
      marginMs,
      spilled: null,
    };
  const spilled = ranked[0] === home ? null : { from: home, because: spilling.because };
  return { ranked, by: hasRoom ? "room" : "overflow", equal: [], marginMs, spilled };
}

/** Returns the distance that a row has already run. */
type HeadStart = (row: number) => number;

/**
 * When a client leaves its home, the race goes on from the moment at which the home won. The remaining distances are
 * again exponentially distributed, so the new weights apply exactly. Clusters whose weights have kept their ratio
 * finish in the same order as if the home had never run.
 */
function headStartOf(table: CandidateTable, { rows, weights }: Pool, home: number, hash: number): HeadStart {
  const time = -Math.log(drawOf(table, home, hash)) / (weights[rows.indexOf(home)] as number);
  return (row) => {
    // The homes are in ascending order.
    let [low, high] = [0, rows.length - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((rows[middle] as number) < row) low = middle + 1;
      else high = middle;
    }
    return rows[low] === row ? time * (weights[low] as number) : 0;
  };
}

/** Appends the rows of `pool` that `ranked` lacks, in the order in which they finish, until it has `count`. */
function race(
  table: CandidateTable,
  { rows, weights }: Pool,
  hash: number,
  ranked: number[],
  count: number,
  headStart: HeadStart | null,
): void {
  const before = ranked.length;
  const places = count - before;
  if (places <= 0) return;
  const times: number[] = [];
  let slowest = Infinity;
  for (let i = 0; i < rows.length; i++) {
    const row = rows[i] as number;
    const weight = weights[i] as number;
    const draw = drawOf(table, row, hash);
    const ahead = headStart ? headStart(row) : 0;
    // −ln(u) is at least 1 − u, which spares most rows the logarithm.
    if (1 - draw - ahead >= slowest * weight || ranked.includes(row)) continue;
    const place = insertSorted(times, (-Math.log(draw) - ahead) / weight, places);
    if (place < 0) continue;
    for (let at = before + times.length - 1; at > before + place; at--) ranked[at] = ranked[at - 1] as number;
    ranked[before + place] = row;
    if (times.length === places) slowest = times[places - 1] as number;
  }
}

/** Hashes a candidate and a key to a number in (0, 1), with the finalizer of MurmurHash3. */
function drawOf(table: CandidateTable, row: number, hash: number): number {
  const value = (table.idHash[row] as number) ^ hash;
  let h = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (((h ^ (h >>> 16)) >>> 0) + 0.5) / 0x1_0000_0000;
}
