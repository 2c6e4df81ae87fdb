/** A log's id, its lineage, begins with the time of its founding. Every build can therefore pass on a log's age. */
import type { Random } from "../../base/random.ts";
import type { HubId, Millis } from "../../base/types.ts";

/** Version 0.1.0 drew its lineages at random below this number. */
const FIRST_DATED = 2 ** 48;
const PER_SECOND = 2 ** 20;
/** Keeps a lineage a safe integer, whatever the clock shows. */
const LAST_SECOND = 2 ** 32;

export interface HeldLog {
  readonly lineage: number;
  readonly holders: readonly HubId[];
}

export function newLineage(now: Millis, random: Random): number {
  const second = Math.min(LAST_SECOND, Math.max(0, Math.floor(now / 1_000)));
  return FIRST_DATED + second * PER_SECOND + (random.uint48() % PER_SECOND);
}

/**
 * Orders the logs of one group. Only the parent founds, so a log that it holds alone is the newest, even if its clock
 * was wrong. For the same reason, its log is the newest of those without a date.
 */
export function oldestFirst(logs: readonly HeldLog[], parent: HubId): HeldLog[] {
  const ageOf = ({ lineage, holders }: HeldLog): number => {
    if (!holders.includes(parent)) return lineage;
    return holders.length === 1 ? Number.MAX_SAFE_INTEGER : Math.max(lineage, FIRST_DATED);
  };
  return logs.toSorted((a, b) => ageOf(a) - ageOf(b));
}
