/**
 * Spreads traffic over near-ties with weighted rendezvous hashing (Thaler & Ravishankar 1998; weights after
 * Schindelhauer & Schomaker 2005). Each candidate draws −ln(u)/share from the key and its id, and the lowest draw wins.
 * Removing a candidate moves only its own keys.
 */
import type { Millis } from "../../base/types.ts";
import type { CandidateTable } from "./candidate-table.ts";
import type { Strategy } from "./question.ts";
import { withinRank } from "./score.ts";

/** Scores within 2 ms or 5 % of the best count as tied, because predictions are no more accurate than that. */
const TIE_MS = 2;
const TIE_FRACTION = 0.05;
const WEIGHTED_TIE_MS = 50;
/** Initial traffic share of a recovered cluster. It grows linearly to 1. */
const LEAST_RAMP = 0.05;
/** Replaces a share of zero, so that such candidates rank last but are still spread if all shares are zero. */
export const LEAST_SHARE = 1e-12;

export function tieCutoff(best: number, strategy: Strategy): number {
  const margin = Math.max(TIE_MS, withinRank(best) * TIE_FRACTION);
  return best + (strategy === "weighted" ? Math.max(WEIGHTED_TIE_MS, margin) : margin);
}

/** Sticky keys use fixed score bands, each about 20 % and at least 4 ms wide. */
const BAND_FLOOR_MS = 20;
const BANDS_PER_OCTAVE = 4;

/**
 * With a sticky key, the ties are the scores in the same fixed band as the best. Unlike a margin around the best score,
 * the band does not shift when one of its clusters is lost.
 */
export function stickyCutoff(best: number): number {
  const ms = withinRank(best);
  const band = Math.floor(Math.log2(1 + ms / BAND_FLOOR_MS) * BANDS_PER_OCTAVE);
  return Math.max(0, best) - ms + (2 ** ((band + 1) / BANDS_PER_OCTAVE) - 1) * BAND_FLOOR_MS;
}

export function rampShare(from: Millis, until: Millis, now: Millis): number {
  if (now >= until) return 1;
  return Math.max(LEAST_RAMP, (now - from) / Math.max(1, until - from));
}

export interface SpreadKey {
  readonly hash: number;
  /** Sticky keys ignore the current load, so that load changes do not move them. */
  readonly sticky: boolean;
}

/** Picks the row of `tied` for this key. `tied` must not be empty. */
export function spread(table: CandidateTable, tied: readonly number[], key: SpreadKey, now: Millis): number {
  const shares = key.sticky ? table.share : table.freeShare;
  let winner = tied[0] as number;
  let least = Infinity;
  for (const candidate of tied) {
    const share =
      (shares[candidate] as number) *
      rampShare(table.rampFrom[candidate] as number, table.rampUntil[candidate] as number, now);
    const draw = -Math.log(drawOf(table, candidate, key.hash)) / Math.max(share, LEAST_SHARE);
    if (draw < least) {
      least = draw;
      winner = candidate;
    }
  }
  return winner;
}

/** Hashes a candidate and a key to a number in (0, 1). */
export function drawOf(table: CandidateTable, row: number, hash: number): number {
  return unit(mix((table.idHash[row] as number) ^ hash));
}

/** The MurmurHash3 finalizer, in which each input bit affects all output bits. */
function mix(value: number): number {
  let h = Math.imul(value ^ (value >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}

/** Maps 32 bits to the open interval (0, 1). */
function unit(bits: number): number {
  return (bits + 0.5) / 0x1_0000_0000;
}
