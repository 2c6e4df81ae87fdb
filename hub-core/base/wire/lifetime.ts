/**
 * An incarnation orders the records of one cluster. Its high bits count lifetimes (from registration to
 * removal), and its low bits count changes of owner. A removal uses the lifetime's last number.
 */
const OWNERS_PER_LIFETIME = 2 ** 20;

/** Returns the lowest incarnation of the same lifetime. */
export function startOfLifetime(incarnation: number): number {
  return incarnation - (incarnation % OWNERS_PER_LIFETIME);
}

/** Returns the highest incarnation of the same lifetime, which the tombstone of a user's removal has. */
export function endOfLifetime(incarnation: number): number {
  return startOfLifetime(incarnation) + OWNERS_PER_LIFETIME - 1;
}

export function isEndOfLifetime(incarnation: number): boolean {
  return incarnation === endOfLifetime(incarnation);
}
