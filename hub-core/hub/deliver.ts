/** A message of a peer, to the machine that it is for. */
import { type HubId, unreachable } from "../common/types.ts";
import type { LinkEvent } from "../links/link-types.ts";
import type { Message } from "../wire/messages.ts";
import { addresseeOf } from "./addressee.ts";
import type { StepContext } from "./effects.ts";
import type { Group } from "./group.ts";
import type { Hub } from "./hub.ts";

export function deliver(
  hub: Hub,
  group: Group | undefined,
  { from, message }: Extract<LinkEvent, { kind: "message" }>,
  ctx: StepContext,
): void {
  if (!group) return;
  const addressed = addresseeOf(message);
  if (addressed.machine !== "membership") group.membership.heard(from, ctx);
  switch (addressed.machine) {
    case "membership":
      return group.membership.receive(from, addressed.message, ctx);
    case "gossip":
      return group.gossip.receive(from, addressed.message, ctx);
    case "tests":
      return hub.tests.receive(from, addressed.message, ctx);
    case "registry":
      return hub.registry.receive(from, addressed.message, ctx);
    case "consensus":
      hub.agreement.relay.heard(from, ctx.now);
      return hub.agreement.receive(from, addressed.message, ctx);
    case "relay": {
      const inner = hub.agreement.relay.receive(from, addressed.message, ctx);
      if (inner) deliverRelayed(hub, inner.from, inner.message, ctx);
      return;
    }
    case "links":
      return;
    default:
      return unreachable(addressed);
  }
}

/** Only consensus goes by relay. */
function deliverRelayed(hub: Hub, from: HubId, message: Message, ctx: StepContext): void {
  const addressed = addresseeOf(message);
  if (addressed.machine === "consensus") hub.agreement.receive(from, addressed.message, ctx);
}
