/** Computes the size of a commit quorum. It uses integers, because in floating point ⌈0.55 × 100⌉ is 56. */

export const MILLION = 1_000_000;

/** Converts a threshold from a fraction (configuration, API) to millionths (wire format). */
export function inMillionths(threshold: number): number {
  return Math.round(threshold * MILLION);
}

/** Converts a threshold from millionths back to a fraction. */
export function asThreshold(millionths: number): number {
  return millionths / MILLION;
}

/**
 * Returns max(⌊n/2⌋ + 1, ⌈threshold × n⌉), with `threshold` in millionths. It is at least a majority, so any two
 * quorums intersect (Raft §5.4). For zero voters it is 1, so an empty group never has a quorum.
 */
export function requiredVotes(voters: number, threshold: number): number {
  return Math.max(Math.floor(voters / 2) + 1, Math.floor((threshold * voters + MILLION - 1) / MILLION));
}
