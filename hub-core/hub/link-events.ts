/** What the links report, told to those whom it concerns. */
import { type Millis, unreachable } from "../common/types.ts";
import type { LinkEvent } from "../links/link-types.ts";
import { clearPeerRejection, notePeerRejection } from "./decisions/enforce.ts";
import { deliver } from "./deliver.ts";
import type { StepEffects } from "./effects.ts";
import type { Hub } from "./hub.ts";

export function handleLinkEvent(hub: Hub, event: LinkEvent, now: Millis, out: StepEffects): void {
  const { groupLookup } = hub;
  switch (event.kind) {
    case "up":
      return linkUp(hub, event, now, out);
    case "down": {
      const group = groupLookup.groupOfPeer(event.peer);
      groupLookup.unlinked(event.peer);
      group?.gossip.peerDown(event.peer, now, out);
      hub.tests.peerDown(event.peer, now);
      hub.agreement.linkChanged(event.peer, false, now, out);
      group?.membership.linkClosed(event.peer, event.expected, now, out);
      return;
    }
    case "dial-failed": {
      groupLookup.groupOfPeer(event.peer)?.membership.dialFailed(event.peer, event.reason, now, out);
      return hub.registry.visited(event.peer, false, now, out);
    }
    case "refused":
      if (event.reason === "not-in-group") return notePeerRejection(hub, event.peer);
      return groupLookup.groupOfPeer(event.peer)?.membership.linkRefused(event.peer, now);
    case "answered": {
      groupLookup.groupFor(event.hub)?.membership.heard(event.hub.hubId, now, out);
      return hub.registry.visited(event.hub.hubId, true, now, out);
    }
    case "message":
      clearPeerRejection(hub, event.from);
      return deliver(hub, groupLookup.groupOfPeer(event.from), event, now, out);
    default:
      return unreachable(event);
  }
}

function linkUp(hub: Hub, event: Extract<LinkEvent, { kind: "up" }>, now: Millis, out: StepEffects): void {
  const { hubId, region } = event.hub;
  hub.remember(event.hub);
  const group = hub.groupLookup.groupFor(event.hub, event.standsIn ?? undefined);
  group?.membership.linkOpened(event, now, out);
  group?.gossip.peerUp({ hubId, region, rttMs: null }, now, out);
  if (!group) return;
  hub.groupLookup.linked(hubId, group);
  hub.tests.peerUp(hubId);
  hub.agreement.linkChanged(hubId, true, now, out);
}
