/** Decides which flags keep their place in an isolate's syncs and copies, if clients read more than fit (ROUTE-101). */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";

/** The places for flags that have a value. Absent ones have as many of their own, so made-up names displace no value. */
export const MAX_FLAGS = 128;
/** A flag or a service with this many reads is more than a visitor's whim. */
export const REGULAR_READS = 8;
/** A read counts half after this time. */
const HALF_LIFE_MS: DurationMs = 900_000;
/** With this limit, a flag that was very busy gives way less than two hours after its last read. */
const MAX_READS = 64;

/** Outside a folder that has most of the places, a read counts four times. */
const OUTSIDE_BONUS = 2;

export interface Use {
  readonly usedAt: Millis;
  /** The reads up to `usedAt`, of which older ones count less. Copies of 0.5.0 lack it. */
  readonly reads?: number | undefined;
}

interface Candidate extends Use {
  readonly key: string;
}

export function afterRead({ usedAt, reads = 1 }: Use, now: Millis): Use {
  const earlier = reads / 2 ** (Math.max(0, now - usedAt) / HALF_LIFE_MS);
  return { usedAt: now, reads: Math.min(MAX_READS, Math.round(100 * earlier) / 100 + 1) };
}

export function greaterUse(a: Use, b: Use): Use {
  const { usedAt, reads } = worth(a) >= worth(b) ? a : b;
  return { usedAt, reads };
}

/** Rises by one if the reads double. All reads fade at the same rate, so a comparison needs no clock. */
function worth({ usedAt, reads = 1 }: Use): number {
  return usedAt / HALF_LIFE_MS + Math.log2(reads);
}

/**
 * Returns the one of `placed` that gives way to `newcomer`, if any. A newcomer needs more than twice the reads, so that the
 * places do not change with each visitor.
 */
export function displacedBy<Placed extends Candidate>(newcomer: Candidate, placed: readonly Placed[]): Placed | null {
  // A program with a flag for each user must not crowd out its other flags, or those of another namespace.
  const folder = dominantFolder(placed, "");
  const claim = (flag: Candidate): number => worth(flag) + (flag.key.startsWith(folder) ? 0 : OUTSIDE_BONUS);
  const least = placed.reduce((a, b) => (claim(b) < claim(a) ? b : a));
  return claim(newcomer) > claim(least) + 1 ? least : null;
}

/** The deepest folder under `folder` that has more than half of the places. */
function dominantFolder(members: readonly Candidate[], folder: string): string {
  const below = Map.groupBy(members, ({ key }) => key.slice(0, key.indexOf("/", folder.length) + 1));
  for (const [name, inside] of below) if (name && inside.length > MAX_FLAGS / 2) return dominantFolder(inside, name);
  return folder;
}
