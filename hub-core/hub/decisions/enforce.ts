/** What follows for a hub from a region's removal: its hubs are no members any more, and no link to them stands. */
import type { HubId, HubIdentity } from "../../common/types.ts";
import { isGone } from "../../wire/catalog.ts";
import { GLOBAL_GROUP } from "../../wire/log.ts";
import type { StepContext } from "../effects.ts";
import type { Hub } from "../hub.ts";

type EnforceParts = Pick<Hub, "agreement" | "decisions" | "groups" | "partFrom" | "registry" | "self">;

/** In every step: a hub of a removed region may speak up until the last of its peers has heard of the removal. */
export function followDecisions(hub: EnforceParts, ctx: StepContext): void {
  const changed = hub.decisions.review(hub.agreement.all(), ctx.now);
  if (hub.decisions.removed.size > 0) expelRemoved(hub, ctx);
  if (!changed) return;
  hub.agreement.catalogChanged(ctx);
  // How many clusters it takes may be another number now, which its record tells.
  hub.registry.selfRecords.counted(ctx.now);
}

function expelRemoved(hub: Pick<Hub, "decisions" | "groups" | "partFrom" | "self">, ctx: StepContext): void {
  const { removed } = hub.decisions;
  const isRemoved = ({ region }: HubIdentity): boolean => region !== hub.self.region && removed.has(region);
  for (const { membership } of hub.groups) {
    for (const { identity, state } of membership.members()) {
      if (isGone(state) || !isRemoved(identity)) continue;
      ctx.log("info", "region_removed", { region: identity.region, hub_id: identity.hubId });
      membership.expel(identity.hubId, ctx);
    }
  }
  hub.partFrom(isRemoved, ctx);
}

/**
 * A peer says that it shares no group with this hub, which knows better: unless its own region was removed meanwhile, or the hub is
 * there for a parent that is back.
 */
export function notePeerRejection(
  hub: Pick<Hub, "actingCoordinator" | "decisions" | "find" | "groupFor" | "self">,
  peer: HubId,
): void {
  if (!hub.actingCoordinator.isLeaving && isGlobalElsewhere(hub, peer)) hub.decisions.isRejectedByPeer = true;
}

/** Who wants nothing to do with this hub says nothing on a link but who it is. */
export function clearPeerRejection(hub: Pick<Hub, "decisions" | "find" | "groupFor" | "self">, peer: HubId): void {
  if (hub.decisions.isRejectedByPeer && isGlobalElsewhere(hub, peer)) hub.decisions.isRejectedByPeer = false;
}

function isGlobalElsewhere(hub: Pick<Hub, "find" | "groupFor" | "self">, peer: HubId): boolean {
  const found = hub.find(peer);
  return found !== undefined && found.region !== hub.self.region && hub.groupFor(found)?.id === GLOBAL_GROUP;
}
