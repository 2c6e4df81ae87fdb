/** The regional groups that may hold data. A backup must have all of them, whether their hubs run or not. */
import type { GroupId, RegionId } from "../../base/types.ts";
import type { Hub } from "../hub.ts";

export interface GroupList {
  /** Includes the groups of hubs that have failed or left, even if this hub has never met them. */
  readonly groups: readonly GroupId[];
  /** The regions whose data an admin has given up. */
  readonly removed: readonly RegionId[];
}

export function groupListOf(hub: Pick<Hub, "decisions" | "known" | "registry" | "self">): GroupList {
  // A region that contains only the global hub has no group of its own.
  const regions = [hub.self, ...hub.known()].flatMap(({ tier, region }) => (tier === "global" ? [] : [region]));
  return {
    groups: [...new Set([...regions, ...hub.registry.regions.all])].sort(),
    removed: [...hub.decisions.removed],
  };
}
