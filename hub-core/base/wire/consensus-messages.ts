/**
 * Raft messages between the replicas of one group (Ongaro 2014). `from` and `to` are replica ids, so a hub that lost
 * its storage ignores messages for its former replica. Messages with a different `lineage` (log id) are dropped.
 */
import { TRACEPARENT_BYTES } from "../telemetry/trace.ts";
import { id } from "./catalog.ts";
import { bool, bytes, list, nullable, oneOf, struct, text, uint, variant } from "./codec.ts";
import { command, ENTRY_BYTES } from "./log.ts";

export const MAX_ENTRIES = 256;
const MAX_FORWARDED = 512;
const MAX_READS = 1_024;
export const SNAPSHOT_PART_BYTES = 16_384;

const envelope = { group: id, lineage: uint, from: uint, to: uint, term: uint } as const;

export const consensusMessages = {
  /** RequestVote. `pre` marks a pre-vote (§9.6), and `transfer` an election that the leader requested (§3.10). */
  "raft-vote": variant(70, { ...envelope, pre: bool, transfer: bool, lastIndex: uint, lastTerm: uint }),
  "raft-voted": variant(71, { ...envelope, pre: bool, granted: bool }),
  /**
   * AppendEntries. The response echoes `round`, which confirms the leadership for pending reads. The follower also
   * sends its acknowledgement to the `proposers`.
   */
  "raft-append": variant(72, {
    ...envelope,
    prevIndex: uint,
    prevTerm: uint,
    commit: uint,
    round: uint,
    /** Encoded `Entry` values, which the follower stores unchanged. */
    entries: list(bytes(ENTRY_BYTES), MAX_ENTRIES),
    proposers: list(id, 8),
    /** The leader stops its heartbeats after this message. Followers then rely on membership to detect its failure. */
    quiesce: bool,
  }),
  /** Acknowledges an append. The follower's log equals the leader's up to index `match`. */
  "raft-appended": variant(73, { ...envelope, match: uint, round: uint }),
  /**
   * Rejects an append that does not match at `prevIndex`. `index` and `conflictTerm` name the last entry that may match
   * (Raft §5.3).
   */
  "raft-append-refused": variant(74, { ...envelope, prevIndex: uint, index: uint, conflictTerm: uint, round: uint }),
  /** InstallSnapshot. Each message carries one part of the encoded `Snapshot`. */
  "raft-snapshot": variant(75, {
    ...envelope,
    index: uint,
    snapshotTerm: uint,
    size: uint,
    offset: uint,
    part: bytes(SNAPSHOT_PART_BYTES),
    round: uint,
  }),
  /** Acknowledges the snapshot's bytes up to `offset`. */
  "raft-snapshot-ack": variant(76, { ...envelope, index: uint, offset: uint }),
  /** TimeoutNow (§3.10): the leader asks a voter to start an election immediately. */
  "raft-timeout-now": variant(77, { ...envelope }),
  /** A follower requests a read index for the reads with these `ids`. */
  "raft-read": variant(78, { ...envelope, ids: list(uint, MAX_READS) }),
  /**
   * The response to `raft-read`. `index` is null if the reads were not confirmed. `have` < `need` means that the leader
   * lacks a quorum.
   */
  "raft-read-index": variant(79, {
    ...envelope,
    ids: list(uint, MAX_READS),
    index: nullable(uint),
    have: uint,
    need: uint,
  }),
  /** Commands that a follower forwards to the leader. */
  "raft-forward": variant(80, { ...envelope, commands: list(command, MAX_FORWARDED) }),
  /** Rejects forwarded commands. Accepted commands get no response, because they appear in the log. */
  "raft-forward-refused": variant(81, {
    ...envelope,
    sessions: list(struct({ incarnation: uint, seq: uint }), MAX_FORWARDED),
    reason: oneOf(["not-leader", "no-quorum", "busy"]),
    have: uint,
    need: uint,
  }),
} as const;

/** Trace ids of the commands that were forwarded just before. The leader only uses them for logging. */
export const traceMessages = {
  "raft-traced": variant(82, { ...envelope, traces: list(text(TRACEPARENT_BYTES), MAX_FORWARDED) }),
} as const;

/** Wraps a message that other hubs relay, because the sender has no link to the recipient. */
export const relayMessages = {
  "group-relay": variant(90, { group: id, from: id, to: id, hops: uint, message: bytes(1_048_576) }),
} as const;
