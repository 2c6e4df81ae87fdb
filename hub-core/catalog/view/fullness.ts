/**
 * Load thresholds shared by routing and load measurement. A cluster's own clients are those for which it is nearest.
 * Overflow clients come from a failed or nearly full cluster, and are the first to be sent elsewhere.
 */

/** Above this fraction of its capacity, a cluster spills its own clients to other clusters. */
export const OWN_UP_TO = 0.92;
/** A cluster accepts overflow from other clusters up to this fraction of its capacity. */
export const OVERFLOW_UP_TO = 0.9;
/** The demand reported for a cluster that serves only overflow traffic, because 0 means unknown. */
export const LEAST_DEMAND = 0.01;

/** Returns the fraction of its own clients that a cluster keeps. `demand` is their traffic divided by its capacity. */
export function partKept(demand: number): number {
  return demand <= OWN_UP_TO ? 1 : OWN_UP_TO / demand;
}
