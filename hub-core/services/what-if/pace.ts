/**
 * Makes the simulation yield regularly, so that the edge can serve other requests. One unit of effort is one cluster
 * examined.
 */
import type { ClientGroup } from "./traffic.ts";

/** Effort between two yields, which takes a few milliseconds. */
const SLICE = 20_000;
/** Fixed cost per client group, added to one unit per candidate cluster. */
const EACH = 300;
/** The effort of reading one cluster's record. */
export const READING = 20;

/** Maximum effort of one round of all groups. It limits a simulation to a few seconds. */
export const MOST_EFFORT = 2_500_000;
/** The current traffic may take more, because the caller cannot shorten it. It suffices for 20,000 services. */
export const MOST_PRESENT_EFFORT = 10_000_000;

export function effortOf({ clusters }: ClientGroup): number {
  return EACH + clusters;
}

export function totalEffort(groups: readonly ClientGroup[]): number {
  return groups.reduce((sum, group) => sum + effortOf(group), 0);
}

export class Pace {
  #left = SLICE;

  *did(effort: number): Generator<void, void> {
    this.#left -= effort;
    if (this.#left > 0) return;
    this.#left = SLICE;
    yield;
  }
}
