/** Dispatches everything that arrives on a link to the state machines that it concerns. */

import { clearPeerRejection, notePeerRejection } from "../admin/decisions/enforce.ts";
import type { Notice } from "../base/machine/outbox.ts";
import { type HubId, unreachable } from "../base/types.ts";
import type { gossipMessages, loadMessages, receiptMessages } from "../base/wire/gossip-messages.ts";
import type { membershipMessages } from "../base/wire/membership-messages.ts";
import type { Message, MessageOf } from "../base/wire/messages.ts";
import type { opinionMessages, registryMessages } from "../base/wire/registry-messages.ts";
import type { ConsensusMessage } from "../protocols/consensus/index.ts";
import type { LinkEvent } from "../protocols/links/index.ts";
import type { StepContext } from "./effects.ts";
import type { Group } from "./group.ts";
import type { Hub } from "./hub.ts";
import type { ClaimMessage } from "./lean/claims.ts";

type DeliverParts = Pick<
  Hub,
  | "actingCoordinator"
  | "agreement"
  | "claims"
  | "decisions"
  | "find"
  | "groupFor"
  | "groupLookup"
  | "registry"
  | "directory"
  | "self"
  | "tests"
>;

interface Delivery {
  readonly from: HubId;
  /** The group that this hub shares with the sender. */
  readonly group: Group;
  readonly hub: Pick<Hub, "agreement" | "claims" | "registry" | "tests">;
}

type Receiver<M extends Message> = (message: M, delivery: Delivery, ctx: StepContext) => void;

const toMembership: Receiver<MessageOf<keyof typeof membershipMessages>> = (message, { from, group }, ctx) =>
  group.membership.receive(from, message, ctx);

const toGossip: Receiver<MessageOf<keyof typeof gossipMessages | keyof typeof loadMessages>> = (
  message,
  { from, group },
  ctx,
) => group.gossip.receive(from, message, ctx);

const toTestMessages: Receiver<MessageOf<keyof typeof receiptMessages>> = (message, { from, hub }, ctx) =>
  hub.tests.receive(from, message, ctx);

const toRegistry: Receiver<MessageOf<keyof typeof registryMessages | keyof typeof opinionMessages>> = (
  message,
  { from, hub },
  ctx,
) => hub.registry.receive(from, message, ctx);

const toConsensus: Receiver<ConsensusMessage> = (message, { from, hub }, ctx) => {
  hub.agreement.relay.heard(from, ctx.now);
  hub.agreement.receive(from, message, ctx);
};

const toClaims: Receiver<ClaimMessage> = (message, { from, hub }, ctx) => hub.claims.receive(from, message, ctx);

const toRelay: Receiver<MessageOf<"group-relay">> = (message, delivery, ctx) => {
  const { agreement } = delivery.hub;
  const inner = agreement.relay.receive(delivery.from, message, ctx);
  if (!inner) return;
  const { from, message: relayed } = inner;
  // Unlike `toConsensus`, this does not note that the sender's link works.
  if ("group" in relayed) agreement.receive(from, relayed, ctx);
  else (RECEIVERS[relayed.kind] as Receiver<Message>)(relayed, { ...delivery, from }, ctx);
};

/** `Links` consumes these messages before they get here. */
const handledByLinks: Receiver<MessageOf<"hello" | "goodbye" | "stand-in" | "message-part">> = () => {};

/** A message kind that is missing from this table, or that its receiver does not accept, is a compile error. */
const RECEIVERS: { readonly [Kind in Message["kind"]]: Receiver<MessageOf<Kind>> } = {
  ping: toMembership,
  ack: toMembership,
  "ping-request": toMembership,
  relayed: toMembership,
  news: toMembership,
  "view-digest": toMembership,
  view: toMembership,
  "join-refused": toMembership,
  "gossip-push": toGossip,
  "gossip-loads": toGossip,
  "gossip-have": toGossip,
  "gossip-graft": toGossip,
  "gossip-prune": toGossip,
  "gossip-ack": toGossip,
  "gossip-sent": toGossip,
  "gossip-digest": toGossip,
  "gossip-vector": toGossip,
  "gossip-vector-next": toGossip,
  "gossip-advance": toGossip,
  "gossip-want": toGossip,
  "gossip-range": toGossip,
  "test-receipts": toTestMessages,
  "test-receipts-ack": toTestMessages,
  assign: toRegistry,
  assigned: toRegistry,
  "opinion-request": toRegistry,
  opinion: toRegistry,
  "claims-wanted": toClaims,
  claims: toClaims,
  "raft-vote": toConsensus,
  "raft-voted": toConsensus,
  "raft-append": toConsensus,
  "raft-appended": toConsensus,
  "raft-append-refused": toConsensus,
  "raft-snapshot": toConsensus,
  "raft-snapshot-ack": toConsensus,
  "raft-timeout-now": toConsensus,
  "raft-read": toConsensus,
  "raft-read-index": toConsensus,
  "raft-forward": toConsensus,
  "raft-forward-refused": toConsensus,
  "raft-traced": toConsensus,
  "group-relay": toRelay,
  hello: handledByLinks,
  goodbye: handledByLinks,
  "stand-in": handledByLinks,
  "message-part": handledByLinks,
};

function deliver(
  hub: Delivery["hub"] & Pick<Hub, "groupLookup">,
  from: HubId,
  message: Message,
  ctx: StepContext,
): void {
  const group = hub.groupLookup.groupOfPeer(from);
  if (!group) return;
  const receiver = RECEIVERS[message.kind] as Receiver<Message>;
  // Every message proves that its sender is alive. Membership notes that itself for its own messages.
  if (receiver !== toMembership) group.membership.heard(from, ctx);
  receiver(message, { from, group, hub }, ctx);
}

export function handleLinkEvent(hub: DeliverParts, event: LinkEvent, ctx: StepContext): void {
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
      return hub.registry.probed(event.peer, false, ctx);
    }
    case "refused":
      if (event.reason === "not-in-group") return notePeerRejection(hub, event.peer);
      return groupLookup.groupOfPeer(event.peer)?.membership.linkRefused(event.peer, ctx.now);
    case "answered": {
      groupLookup.groupFor(event.hub)?.membership.heard(event.hub.hubId, ctx);
      return hub.registry.probed(event.hub.hubId, true, ctx);
    }
    case "message":
      clearPeerRejection(hub, event.from);
      return deliver(hub, event.from, event.message, ctx);
    default:
      return unreachable(event);
  }
}

function linkUp(
  hub: Pick<Hub, "agreement" | "groupLookup" | "directory" | "registry" | "tests">,
  event: Extract<LinkEvent, { kind: "up" }>,
  ctx: StepContext,
): void {
  const { hubId, region } = event.hub;
  hub.directory.remember(event.hub);
  hub.registry.absences.met(hubId, ctx);
  const group = hub.groupLookup.groupFor(event.hub, event.standsIn ?? undefined);
  group?.membership.linkOpened(event, ctx);
  group?.gossip.peerUp({ hubId, region, rttMs: null }, ctx);
  if (!group) return;
  hub.groupLookup.linked(hubId, group);
  hub.tests.peerUp(hubId);
  hub.agreement.linkChanged(hubId, true, ctx);
}

/** Publishes a rumor in all our groups except its source group, whose gossip has already forwarded it. */
export function passOn(
  hub: Pick<Hub, "groupLookup" | "groups" | "registry" | "tests">,
  { rumor, from, hops, isBacklog }: Extract<Notice, { kind: "rumor-applied" }>,
  ctx: StepContext,
): void {
  if (rumor.body.kind === "test") hub.tests.applied(rumor, from, hops, ctx);
  const cameBy = from === null ? undefined : hub.groupLookup.groupOfPeer(from);
  for (const group of hub.groups) {
    if (group === cameBy) continue;
    // Read it through the group's view, which reduces the metadata of other regions' records.
    const scoped = hub.registry.storeFor(group.id).get(rumor.origin, rumor.seq);
    if (scoped && isBacklog) group.gossip.offer(scoped, ctx.now);
    else if (scoped) group.gossip.publish(scoped, hops, null, ctx);
  }
}
