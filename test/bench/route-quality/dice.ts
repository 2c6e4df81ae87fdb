/** Seeded random numbers. Each purpose has its own sequence, so a new draw does not change the others. */
import { createHash } from "node:crypto";

/** Returns a function whose results are evenly spread from 0 to below 1. */
export function dice(seed: number, purpose: string): () => number {
  let count = 0;
  return () => createHash("sha256").update(`${seed} ${purpose} ${count++}`).digest().readUInt32BE() / 2 ** 32;
}

export function shuffled<T>(items: readonly T[], roll: () => number): T[] {
  return items
    .map((item) => ({ item, order: roll() }))
    .sort((a, b) => a.order - b.order)
    .map(({ item }) => item);
}
