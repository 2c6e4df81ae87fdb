/**
 * A hub that drains: it leads no group, takes no cluster and hands over those that it has, and goes on answering. It is stored
 * with the hub's own record, so that it lasts until the hub is undrained or shut down.
 */
import { answered, type Reply } from "../common/problem.ts";
import type { GroupId, HubId } from "../common/types.ts";
import type { StepContext } from "./effects.ts";
import type { Hub } from "./hub.ts";

export interface DrainAnswer {
  readonly hub_id: HubId;
  readonly draining: boolean;
  /** Clusters that it still answers for. */
  readonly clusters: number;
  /** Groups that it still coordinates. */
  readonly coordinates: readonly GroupId[];
  /** Groups in which another is about to take over its leadership or its vote. */
  readonly groups: readonly GroupId[];
  /** It drains, and nothing is left that others could take over. */
  readonly handed_over: boolean;
}

/** Asked again, it says how far it has come. */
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
    groups: draining ? missedBy(hub) : [],
    handed_over: draining && hasHandedOver(hub),
  });
}

export function missedBy({ agreement }: Pick<Hub, "agreement">): GroupId[] {
  return agreement.all().flatMap(({ isMissed, group }) => (isMissed ? [group] : []));
}

/** Clusters that nobody else has room for stay. */
export function hasHandedOver(hub: Pick<Hub, "agreement" | "registry">): boolean {
  return missedBy(hub).length === 0 && !hub.registry.evacuates;
}
