import { type DurationMs, downGroupOf, type GroupId, upGroupOf } from "../../../hub-core/common/types.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";

/**
 * Whether `observer`, of the same group, has to take the hub for a member: by its own place, or once it has stood in for its parent for
 * longer than `grace`.
 */
export function belongs(world: World, observer: SimHub, hub: SimHub, group: GroupId, grace: DurationMs): boolean {
  if (group === upGroupOf(hub.identity) || group === downGroupOf(hub.identity)) return true;
  // Acting coordinators need protocol version 2. An older hub cannot link to them and declares them failed.
  if ([observer, hub].some(({ protocolVersion }) => protocolVersion !== null)) return false;
  const insight = world.inspect(hub);
  const since = insight?.coordinates[0]?.since ?? Number.POSITIVE_INFINITY;
  return insight?.groups.has(group) === true && world.hubNow(hub) - since > grace;
}
