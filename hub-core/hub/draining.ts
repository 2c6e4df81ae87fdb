/**
 * A draining hub gives up its leadership and its clusters, but keeps answering requests. The state is stored in the hub
 * record and lasts until the hub is undrained or shut down.
 */
import { answered, type Reply } from "../base/problem.ts";
import type { GroupId, HubId } from "../base/types.ts";
import type { StepContext } from "./effects.ts";
import type { Hub } from "./hub.ts";

export interface DrainAnswer {
  readonly hub_id: HubId;
  readonly draining: boolean;
  /** Number of clusters that the hub still owns. */
  readonly clusters: number;
  /** Groups that the hub still coordinates. */
  readonly coordinates: readonly GroupId[];
  /** Groups in which the hub has not yet handed over its leadership or vote. */
  readonly groups: readonly GroupId[];
  /** True once a draining hub has handed over everything that other hubs can take. */
  readonly handed_over: boolean;
}

/** Starts or ends draining. Repeated calls report progress. */
export function setDraining(
  hub: Pick<Hub, "agreement" | "coordination" | "registry" | "self">,
  draining: boolean,
  ctx: StepContext,
): Reply<DrainAnswer> {
  if (hub.registry.draining !== draining) {
    hub.registry.setDraining(draining, ctx);
    ctx.notify({ kind: "draining-changed", draining });
    ctx.log("info", draining ? "hub_draining" : "hub_undrained", { clusters: hub.registry.clustersOwned });
  }
  return answered({
    hub_id: hub.self.hubId,
    draining,
    clusters: hub.registry.clustersOwned,
    coordinates: hub.coordination.held(ctx.now).map(({ group }) => group),
    groups: draining ? groupsToHandOver(hub) : [],
    handed_over: draining && hasHandedOver(hub),
  });
}

export function groupsToHandOver({ agreement }: Pick<Hub, "agreement">): GroupId[] {
  return agreement.all().flatMap(({ isStillRequired, group }) => (isStillRequired ? [group] : []));
}

/**
 * True once a draining hub has handed over its groups and clusters. Clusters that fit on no other hub do not block the
 * handover.
 */
export function hasHandedOver(hub: Pick<Hub, "agreement" | "registry">): boolean {
  return groupsToHandOver(hub).length === 0 && !hub.registry.evacuates;
}
