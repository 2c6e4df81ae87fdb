import type { Notice } from "../common/outbox.ts";
import type { StepContext } from "./effects.ts";
import type { Hub } from "./hub.ts";

/** A rumor goes on in every group but the one it came from, whose gossip has passed it on already. */
export function passOn(
  hub: Hub,
  { rumor, from, hops }: Extract<Notice, { kind: "rumor-applied" }>,
  ctx: StepContext,
): void {
  if (rumor.body.kind === "test") hub.tests.applied(rumor, from, hops, ctx);
  const cameBy = from === null ? undefined : hub.groupLookup.groupOfPeer(from);
  for (const group of hub.groups) {
    if (group === cameBy) continue;
    // The group's own view of the store: foreign records go down in routing form.
    const scoped = hub.registry.storeFor(group.id).get(rumor.origin, rumor.seq);
    if (scoped) group.gossip.publish(scoped, hops, null, ctx);
  }
}
