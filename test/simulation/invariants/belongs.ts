import { type DurationMs, downGroupOf, type GroupId, upGroupOf } from "../../../hub-core/base/types.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";

/**
 * Whether `observer` must list the hub as a member of the group, either as a regular one or as an acting coordinator of
 * more than `grace`.
 */
export function belongs(world: World, observer: SimHub, hub: SimHub, group: GroupId, grace: DurationMs): boolean {
  if (group === upGroupOf(hub.identity) || group === downGroupOf(hub.identity)) return true;
  // Acting coordinators need protocol version 2. An older hub cannot link to them and declares them failed.
  if ([observer, hub].some(({ protocolVersion }) => protocolVersion !== null)) return false;
  const insight = world.inspect(hub);
  const since = insight?.coordinates[0]?.since ?? Number.POSITIVE_INFINITY;
  return insight?.groups.has(group) === true && world.hubNow(hub) - since > grace;
}
