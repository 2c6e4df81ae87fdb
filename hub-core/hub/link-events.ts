/** What the links report, told to those whom it concerns. */
import { unreachable } from "../common/types.ts";
import type { LinkEvent } from "../links/link-types.ts";
import { clearPeerRejection, notePeerRejection } from "./decisions/enforce.ts";
import { deliver } from "./deliver.ts";
import type { StepContext } from "./effects.ts";
import type { Hub } from "./hub.ts";

export function handleLinkEvent(hub: Hub, event: LinkEvent, ctx: StepContext): void {
  const { groupLookup } = hub;
  switch (event.kind) {
    case "up":
      return linkUp(hub, event, ctx);
    case "down": {
      const group = groupLookup.groupOfPeer(event.peer);
      groupLookup.unlinked(event.peer);
      group?.gossip.peerDown(event.peer, ctx);
      hub.tests.peerDown(event.peer, ctx.now);
      hub.agreement.linkChanged(event.peer, false, ctx);
      group?.membership.linkClosed(event.peer, event.expected, ctx);
      return;
    }
    case "dial-failed": {
      groupLookup.groupOfPeer(event.peer)?.membership.dialFailed(event.peer, event.reason, ctx);
      return hub.registry.visited(event.peer, false, ctx);
    }
    case "refused":
      if (event.reason === "not-in-group") return notePeerRejection(hub, event.peer);
      return groupLookup.groupOfPeer(event.peer)?.membership.linkRefused(event.peer, ctx.now);
    case "answered": {
      groupLookup.groupFor(event.hub)?.membership.heard(event.hub.hubId, ctx);
      return hub.registry.visited(event.hub.hubId, true, ctx);
    }
    case "message":
      clearPeerRejection(hub, event.from);
      return deliver(hub, groupLookup.groupOfPeer(event.from), event, ctx);
    default:
      return unreachable(event);
  }
}

function linkUp(hub: Hub, event: Extract<LinkEvent, { kind: "up" }>, ctx: StepContext): void {
  const { hubId, region } = event.hub;
  hub.remember(event.hub);
  const group = hub.groupLookup.groupFor(event.hub, event.standsIn ?? undefined);
  group?.membership.linkOpened(event, ctx);
  group?.gossip.peerUp({ hubId, region, rttMs: null }, ctx);
  if (!group) return;
  hub.groupLookup.linked(hubId, group);
  hub.tests.peerUp(hubId);
  hub.agreement.linkChanged(hubId, true, ctx);
}
