/** The state of one link, and the rule for choosing between two links to the same peer. */

import type { HubId, Millis } from "../../base/types.ts";
import type { Greeted } from "../../base/wire/link-messages.ts";
import { type Message, type MessageOf, messageSince } from "../../base/wire/messages.ts";
import { PartAssembly } from "../../base/wire/parts.ts";
import { helloOf, type LinkId, type LinksOptions, type PeerProof } from "./link-types.ts";

export type GoodbyeReason = MessageOf<"goodbye">["reason"];

export interface Link {
  readonly id: LinkId;
  readonly peer: HubId;
  readonly dialler: "us" | "them";
  readonly openedAt: Millis;
  /** The region and tier from the peer's token, if the runner provides them. */
  readonly proof?: PeerProof;
  /** When the wait for the peer's hello began, or began again. */
  waitsSince: Millis;
  /** Null until the peer's hello has arrived. */
  greeting: Greeting | null;
  /** The peer's hello, while we wait for its claim to be an acting coordinator. */
  candidate: Greeting | null;
  /** Deadline for closing a replaced link, which is still read until the peer's goodbye. */
  retiring: Millis | null;
  /** Messages to send at the end of the step. */
  queue: Message[];
  /** Reassembles large messages that the peer sent in parts. */
  readonly parts: PartAssembly;
  /** How many messages we sent in parts. */
  messagesParted: number;
  /** Number of hellos that we have sent on this link. */
  hellos: number;
  lastHeardAt: Millis;
  /** Time of our first request since the peer's last frame; null if no reply is pending. */
  askedAt: Millis | null;
  /** Time at which the link is closed unless a frame arrives; Infinity if no reply is pending. */
  closeAt: Millis;
  /** Consecutive timeouts that were ignored because this hub was running late. */
  excused: number;
  /** Number of frames that could not be decoded. */
  garbage: number;
  bytesSent: number;
  bytesReceived: number;
}

export interface Greeting extends Greeted {
  /** Negotiated protocol version. */
  readonly version: number;
}

/** Creates a link with our hello already queued. */
export function newLink(id: LinkId, peer: HubId, direction: "out" | "in", now: Millis, options: LinksOptions): Link {
  const dropped = (reason: string): void =>
    options.metrics.count("federation_message_parts_dropped_total", 1, { reason });
  return {
    id,
    peer,
    dialler: direction === "out" ? "us" : "them",
    openedAt: now,
    waitsSince: now,
    greeting: null,
    candidate: null,
    retiring: null,
    queue: [helloOf(options)],
    parts: new PartAssembly(dropped),
    messagesParted: 0,
    hellos: 1,
    lastHeardAt: now,
    askedAt: null,
    closeAt: Number.POSITIVE_INFINITY,
    excused: 0,
    garbage: 0,
    bytesSent: 0,
    bytesReceived: 0,
  };
}

/**
 * True if the negotiated version supports this message kind. An unknown kind would make the peer drop the whole frame.
 */
export function canRead({ greeting }: Link, kind: Message["kind"]): boolean {
  return greeting !== null && greeting.version >= messageSince(kind);
}

/**
 * Chooses between two links to one peer, so that both ends agree without coordination. The newer link wins if the peer
 * has restarted or the same end dialled both (a renewal). Otherwise the link dialled by the lower id wins.
 */
export function survivor(self: HubId, held: Link, newcomer: Link): Link {
  if (held.greeting?.instance !== newcomer.greeting?.instance) return newcomer;
  if (held.dialler === newcomer.dialler) return newcomer;
  const lowerDials = self < held.peer ? "us" : "them";
  return held.dialler === lowerDials ? held : newcomer;
}

export function longestIdle(links: readonly Link[]): Link | undefined {
  return [...links].sort((a, b) => a.lastHeardAt - b.lastHeardAt || (a.peer < b.peer ? -1 : 1))[0];
}
