/**
 * Takes regions to a new build one at a time, and stops at the first that fails. Earlier regions keep the new build,
 * because both builds can run side by side. `mpreg deploy` and `mpreg rolling-update` differ only in their step for one
 * region.
 */
import type { Federation } from "../../../hub-core/base/config/index.ts";
import type { RegionAddress } from "./region-health.ts";

export interface Outcome {
  readonly region: string;
  /**
   * `refused`: the region was not changed. `restored`: the update failed, and was rolled back. `broken`: the update
   * failed, and the region may have either build.
   */
  readonly result: "updated" | "current" | "refused" | "restored" | "broken" | "untouched";
  readonly reason: string | null;
}

export interface RollOutOptions<Region> {
  readonly update: (region: Region) => Promise<Outcome>;
  readonly done?: (outcome: Outcome) => void;
  /** Stops the roll-out before the next region. */
  readonly signal?: AbortSignal;
}

/** Returns an outcome for each region. */
export async function rollOut<Region extends RegionAddress>(
  regions: readonly Region[],
  { update, done, signal }: RollOutOptions<Region>,
): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  for (const region of regions) {
    const mayGoOn = outcomes.every(runsBuild) && !signal?.aborted;
    const outcome = mayGoOn ? await update(region) : outcomeOf(region, "untouched");
    outcomes.push(outcome);
    done?.(outcome);
  }
  return outcomes;
}

export function outcomeOf({ id }: RegionAddress, result: Outcome["result"], reason: string | null = null): Outcome {
  return { region: id, result, reason };
}

export function runsBuild({ result }: Outcome): boolean {
  return result === "updated" || result === "current";
}

/** The region of the global hub. */
export function centerOf({ hubs }: Pick<Federation, "hubs">): string | undefined {
  return hubs.find(({ tier }) => tier === "global")?.region;
}

/** Sorts the regions in `first` first, and the others by size. `center` is last, because all others depend on it. */
export function inRollOutOrder<Region extends Pick<RegionAddress, "id" | "hubs">>(
  regions: readonly Region[],
  center: string | undefined,
  first: readonly string[] = [],
): Region[] {
  const rank = ({ id }: Region): number =>
    first.includes(id) ? first.indexOf(id) - first.length : Number(id === center);
  return regions.toSorted((a, b) => rank(a) - rank(b) || a.hubs.length - b.hubs.length);
}
