/**
 * How full a cluster may get. Its own clients are those who have none nearer; strangers come because theirs is lost or nearly full, and go
 * first. Whoever decides and whoever measures must mean the same by it.
 */

/** Past this part of its capacity, a cluster passes clients of its own on. */
export const OWN_UP_TO = 0.92;
/** Up to this part it has room for strangers. */
export const OVERFLOW_UP_TO = 0.9;
/** Of a cluster that has none but strangers: 0 would say that nobody knows. */
export const LEAST_DEMAND = 0.01;

/** Of its own clients, the part that stays. `demand`: what they ask for, in parts of its capacity. */
export function partKept(demand: number): number {
  return demand <= OWN_UP_TO ? 1 : OWN_UP_TO / demand;
}
