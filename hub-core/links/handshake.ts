/** What to make of a hello: who says it, in which version to go on, and whether the two belong together. */
import { type PeerRefusal, refusePeer } from "../common/peer-refusal.ts";
import type { HubIdentity } from "../common/types.ts";
import type { Leadership } from "../wire/catalog.ts";
import type { Message, MessageOf } from "../wire/messages.ts";
import { negotiate, STAND_IN_SINCE } from "../wire/versions.ts";
import type { Greeting, Link } from "./link.ts";
import type { LinkOutbox, LinksOptions } from "./link-types.ts";

export type Judgement =
  | { readonly kind: "welcome"; readonly greeting: Greeting }
  /** It belongs here only if it stands in for its parent, which it says next. */
  | { readonly kind: "candidate"; readonly greeting: Greeting }
  | { readonly kind: "stranger"; readonly greeting: Greeting }
  | { readonly kind: "unfit" };

export function judge(o: LinksOptions, link: Link, hello: MessageOf<"hello">, out: LinkOutbox): Judgement {
  const version = negotiate(o.versions, { oldest: hello.oldestVersion, newest: hello.newestVersion });
  const reason = contradiction(link, hello.hub);
  if (reason !== null || version === null) {
    const { oldestVersion: oldest, newestVersion: newest } = hello;
    const said = { peer: link.peer, claims: hello.hub.hubId, region: hello.hub.region, oldest, newest };
    refusePeer(reason ?? "version", said, o.metrics, out.log.bind(out));
    return { kind: "unfit" };
  }
  const { hub, incarnation, instance } = hello;
  const greeting = { hub, incarnation, instance, version, standsIn: null };
  if (o.related(hub, null)) return { kind: "welcome", greeting };
  return { kind: version >= STAND_IN_SINCE && o.mayStandIn(hub) ? "candidate" : "stranger", greeting };
}

/** What the hello says of its sender is what its token proved, or it is somebody else's. */
function contradiction({ peer, proof }: Link, { hubId, region, tier }: HubIdentity): PeerRefusal | null {
  if (hubId !== peer) return "wrong_hub";
  if (proof && proof.region !== region) return "wrong_region";
  return proof?.tier && proof.tier !== tier ? "wrong_tier" : null;
}

/** It proved itself, and then said nothing in time. */
export function refuseSilent({ metrics }: LinksOptions, { peer }: Link, out: LinkOutbox): void {
  refusePeer("no_hello", { peer }, metrics, out.log.bind(out));
}

/** The candidate has said in whose place it comes; null when it has none here. */
export function admitted(o: LinksOptions, candidate: Greeting, standsIn: Leadership): Greeting | null {
  return o.related(candidate.hub, standsIn) ? { ...candidate, standsIn } : null;
}

/** What this end says of itself behind its hello, once it knows whom it talks to: two stand-ins say it to each other. */
export function credentials({ standsIn }: LinksOptions, { hub, version }: Greeting): Message[] {
  const leadership = version >= STAND_IN_SINCE ? standsIn(hub) : null;
  return leadership ? [{ kind: "stand-in", leadership }] : [];
}
