import type { gossipMessages, loadMessages, receiptMessages } from "../../base/wire/gossip-messages.ts";
import type { Message } from "../../base/wire/messages.ts";

/** A gossip message between two members of a group. */
export type GossipMessage = Extract<
  Message,
  { readonly kind: keyof typeof gossipMessages | keyof typeof loadMessages }
>;
export type GossipMessageOf<K extends GossipMessage["kind"]> = Extract<GossipMessage, { readonly kind: K }>;

/** Receipts of test messages, between any two linked hubs. */
export type ReceiptMessage = Extract<Message, { readonly kind: keyof typeof receiptMessages }>;
export type Receipt = Extract<ReceiptMessage, { readonly kind: "test-receipts" }>["receipts"][number];
