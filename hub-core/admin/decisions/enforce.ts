/** Enforces a region's removal by expelling its hubs and closing the links to them. */

import type { ReplyContext } from "../../base/machine/outbox.ts";
import type { HubId, HubIdentity } from "../../base/types.ts";
import { isGone } from "../../base/wire/catalog.ts";
import { GLOBAL_GROUP } from "../../base/wire/log.ts";
import type { AdminParts } from "../hub-parts.ts";
import type { Decisions } from "./decisions.ts";

type Parts = AdminParts & { readonly decisions: Decisions };
type EnforceParts = Pick<Parts, "agreement" | "decisions" | "groups" | "steps" | "registry" | "self">;

/** Runs in every step, because a removed hub can reappear until all its peers have learned of the removal. */
export function followDecisions(hub: EnforceParts, ctx: ReplyContext): void {
  // A former acting coordinator has no link left that could end the rejection, so its region's log decides.
  if (hub.decisions.isRejectedByPeer && !hub.groups.some(({ id }) => id === GLOBAL_GROUP))
    hub.decisions.isRejectedByPeer = false;
  const { fingerprint } = hub.decisions.revocations;
  const changed = hub.decisions.review(hub.agreement.all(), ctx.now);
  if (fingerprint !== hub.decisions.revocations.fingerprint)
    for (const { raft } of hub.agreement.all()) raft.state.storeCommit(ctx);
  for (const key of hub.decisions.cleared.splice(0))
    ctx.notify({ kind: "removed", action: "revocation.expire", target: `${GLOBAL_GROUP}:${key}` });
  if (hub.decisions.removed.size > 0) expelRemoved(hub, ctx);
  if (!changed) return;
  hub.agreement.catalogChanged(ctx);
  // Republish the hub record, because `max_clusters` may have changed.
  hub.registry.selfRecords.counted(ctx.now);
}

function expelRemoved(hub: Pick<Parts, "decisions" | "groups" | "steps" | "self">, ctx: ReplyContext): void {
  const { removed } = hub.decisions;
  const isRemoved = ({ region }: HubIdentity): boolean => region !== hub.self.region && removed.has(region);
  for (const { membership } of hub.groups) {
    for (const { identity, state } of membership.members()) {
      if (isGone(state) || !isRemoved(identity)) continue;
      ctx.log("info", "region_removed", { region: identity.region, hub_id: identity.hubId });
      membership.expel(identity.hubId, ctx);
    }
  }
  hub.steps.partFrom(isRemoved, ctx);
}

/**
 * Handles a peer's claim that it shares no group with us. In the global group this means that our region was removed,
 * unless either of us is an acting coordinator that has been replaced.
 */
export function notePeerRejection(
  hub: Pick<Parts, "actingCoordinator" | "decisions" | "find" | "groupFor" | "self">,
  peer: HubId,
): void {
  if (hub.actingCoordinator.isLeaving || hub.find(peer)?.tier === "local") return;
  if (isGlobalElsewhere(hub, peer)) hub.decisions.isRejectedByPeer = true;
}

/** Any message beyond the hello proves that the peer accepts us, so clear the "rejected" flag. */
export function clearPeerRejection(hub: Pick<Parts, "decisions" | "find" | "groupFor" | "self">, peer: HubId): void {
  if (hub.decisions.isRejectedByPeer && isGlobalElsewhere(hub, peer)) hub.decisions.isRejectedByPeer = false;
}

function isGlobalElsewhere(hub: Pick<Parts, "find" | "groupFor" | "self">, peer: HubId): boolean {
  const found = hub.find(peer);
  return found !== undefined && found.region !== hub.self.region && hub.groupFor(found)?.id === GLOBAL_GROUP;
}
