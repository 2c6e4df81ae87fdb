import { type DurationMs, downGroupOf, type GroupId, upGroupOf } from "../../../hub-core/base/types.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";

/**
 * Whether the other members must list the hub as a member of the group, either as a regular one or as an acting coordinator of
 * more than `grace`.
 */
export function belongs(world: World, hub: SimHub, group: GroupId, grace: DurationMs): boolean {
  if (group === upGroupOf(hub.identity) || group === downGroupOf(hub.identity)) return true;
  const insight = world.inspect(hub);
  const since = insight?.coordinates[0]?.since ?? Number.POSITIVE_INFINITY;
  return insight?.groups.has(group) === true && world.hubNow(hub) - since > grace;
}
