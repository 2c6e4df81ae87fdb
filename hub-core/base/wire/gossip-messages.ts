import { id, load, MAX_SERVICES, rtt, rumor } from "./catalog.ts";
import { bool, type Decoded, list, nullable, struct, text, uint, variant } from "./codec.ts";

export const MAX_RUMORS = 1_024;
const MAX_IDS = 1_024;
const MAX_VECTOR_ENTRIES = 512;
const MAX_RECEIPTS = 256;

/**
 * Selective acknowledgement: bit i of `mask` is set if message `upTo` − i arrived. `upTo` is 0 before the first
 * message.
 */
const ack = struct({ upTo: uint, mask: uint });

/** True if the sender has left out the details of this log, so that only its outline can become complete. */
const isOutline = bool;

/**
 * A pushed rumor. `hops` is its hop count on arrival. `seq` − `gap` is the origin's preceding relevant update, so a
 * receiver that has everything up to there can advance its version vector to `seq`. A `gap` of 0 means unknown.
 */
const spread = struct({ rumor, hops: uint, gap: uint, isOutline });

const idsOfOrigin = struct({ origin: id, seqs: list(uint, MAX_IDS) });

const vectorEntry = struct({ origin: id, upTo: uint });
const vectorEntries = list(vectorEntry, MAX_VECTOR_ENTRIES);

/** Header of messages that need an acknowledgement. `number` is a sequence number per peer. */
const numbered = { number: uint, ack };

export const gossipMessages = {
  /** Plumtree GOSSIP: whole rumors along the tree, or in answer to a graft. */
  "gossip-push": variant(30, { ...numbered, rumors: list(spread, MAX_RUMORS) }),
  /** Plumtree IHAVE: announces rumor ids to lazy peers, and to peers that have not confirmed them. */
  "gossip-have": variant(31, { ...numbered, origins: list(idsOfOrigin, MAX_IDS) }),
  /** Plumtree GRAFT: requests these rumors, and makes the link eager for their origins. */
  "gossip-graft": variant(32, { ids: list(struct({ origin: id, seq: uint }), MAX_IDS) }),
  /** Plumtree PRUNE: makes the link lazy for these origins, because it delivered duplicates. */
  "gossip-prune": variant(33, { origins: list(id, MAX_IDS) }),
  "gossip-ack": variant(34, { ack }),
  /** Requests an acknowledgement of all messages up to `number`. Those that it does not cover are lost. */
  "gossip-sent": variant(35, { number: uint }),
  /** Hash of the sender's version vector. The receiver responds only if its own hash differs. */
  "gossip-digest": variant(36, { first: uint, second: uint, isLean: bool }),
  /** One page of the sender's version vector, for the origin ids in (after, through]. Null means unbounded. */
  "gossip-vector": variant(37, { after: nullable(id), through: nullable(id), entries: vectorEntries }),
  /** Requests the page of the version vector that follows origin `after`. */
  "gossip-vector-next": variant(38, { after: id }),
  /** The sender's version vector entries for selected origins. */
  "gossip-advance": variant(39, { entries: vectorEntries }),
  /** Requests each origin's records after the given sequence number. */
  "gossip-want": variant(40, { entries: vectorEntries }),
  /** All current records of `origin` with a sequence number in (after, upTo], each with its hop count. */
  "gossip-range": variant(41, {
    ...numbered,
    origin: id,
    after: uint,
    upTo: uint,
    rumors: list(struct({ rumor, hops: uint }), MAX_RUMORS),
    isOutline,
  }),
} as const;

/** The measurements of a cluster record. `checksum` covers the whole rumor, so that the receiver can verify its copy. */
const loadUpdate = struct({
  origin: id,
  seq: uint,
  clusterId: id,
  measured: struct({ load, inFlight: uint, checkRttMs: nullable(rtt), updatedAt: uint }),
  services: list(struct({ load, demand: load }), MAX_SERVICES),
  checksum: uint,
});
export type LoadUpdate = Decoded<typeof loadUpdate>;

export const loadMessages = {
  /** The short form of a `gossip-push` in which only measurements have changed. */
  "gossip-loads": variant(42, {
    ...numbered,
    updates: list(struct({ update: loadUpdate, hops: uint, gap: uint }), MAX_RUMORS),
  }),
} as const;

/** `afterMs` is the test message's delivery time, measured by the receiver's clock and never negative. */
const receipt = struct({ messageId: text(64), origin: id, hubId: id, afterMs: uint, hops: uint, handOvers: uint });

/** Receipts of test messages. They are relayed hop by hop, and each hop is acknowledged. */
export const receiptMessages = {
  "test-receipts": variant(45, { number: uint, receipts: list(receipt, MAX_RECEIPTS) }),
  "test-receipts-ack": variant(46, { number: uint }),
} as const;
