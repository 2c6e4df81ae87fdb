/** Says which local hubs of a federation are lean while all hubs run (LEAN-1). */
import type { HubId } from "../types.ts";
import type { Federation } from "./federation-file.ts";

/** The local hubs that hold the whole catalog besides their parent. Those with the lowest ids, which also vote. */
export const FULL_LOCAL_HUBS = 2;
/** In a region with no more local hubs than this, a copy of everything at each of them is worth its price. */
export const SMALL_REGION = 8;

export function leanHubsOf({ hubs }: Pick<Federation, "hubs">, parent: HubId | null): HubId[] {
  const locals = hubs.filter((hub) => hub.tier === "local" && hub.parent === parent).map(({ id }) => id);
  const hasOtherRegions = hubs.some(({ id, tier }) => tier === "regional" && id !== parent);
  return hasOtherRegions && locals.length > SMALL_REGION ? locals.sort().slice(FULL_LOCAL_HUBS) : [];
}
