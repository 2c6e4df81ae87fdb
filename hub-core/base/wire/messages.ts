import { type Decoded, union } from "./codec.ts";
import { consensusMessages, relayMessages, traceMessages } from "./consensus-messages.ts";
import { gossipMessages, loadMessages, receiptMessages } from "./gossip-messages.ts";
import { linkMessages, partMessages, standInMessages } from "./link-messages.ts";
import { membershipMessages } from "./membership-messages.ts";
import { claimMessages, opinionMessages, registryMessages } from "./registry-messages.ts";

/**
 * All messages, by the first supported protocol version that has them. A peer rejects any frame that contains a message
 * of a later version than its own.
 * Tags are never reused: link 1–9, membership 10–29, gossip 30–49, registry 50–69, consensus 70–99, state 100–119.
 */
const BY_VERSION = {
  17: {
    ...linkMessages,
    ...partMessages,
    ...standInMessages,
    ...membershipMessages,
    ...gossipMessages,
    ...receiptMessages,
    ...loadMessages,
    ...registryMessages,
    ...opinionMessages,
    ...claimMessages,
    ...consensusMessages,
    ...relayMessages,
    ...traceMessages,
  },
} as const;

export const message = union({ ...BY_VERSION[17] });

export type Message = Decoded<typeof message>;
export type MessageOf<K extends Message["kind"]> = Extract<Message, { kind: K }>;

const versions = new Map(
  Object.entries(BY_VERSION).flatMap(([version, messages]) =>
    Object.keys(messages).map((kind) => [kind, Number(version)] as const),
  ),
);

/** Returns the first supported protocol version that has a message kind. */
export function messageSince(kind: Message["kind"]): number {
  return versions.get(kind) as number;
}
