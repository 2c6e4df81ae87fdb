/** The format of a group's Raft log (commands, entries and snapshots), and the interface of its state machine. */
import type { Reply } from "../problem.ts";
import type { GroupId, HubId, Millis } from "../types.ts";
import { id } from "./catalog.ts";
import {
  bool,
  bytesInPlace,
  type Decoded,
  type DecodeError,
  decode,
  encode,
  list,
  nullable,
  oneOf,
  struct,
  text,
  uint,
  union,
  variant,
  type Writer,
} from "./codec.ts";

/** The group of the global hub and the regional hubs. */
export const GLOBAL_GROUP: GroupId = "global";

export const KEY_BYTES = 512;
/** Maximum size of a value, measured as the UTF-8 output of `JSON.stringify`. It holds 512 KiB as base64. */
export const VALUE_BYTES = 704 * 1_024;
/** Maximum size of a proposal's value. */
export const SMALL_VALUE_BYTES = 65_536;
export const MAX_VOTERS = 7;
/** Maximum number of learners. It covers the largest group, plus replicas that are being replaced. */
const MAX_MEMBERS = 512;
export const MAX_COMMANDS = 512;
export const MAX_TRANSACTION_CONDITIONS = 256;
export const MAX_TRANSACTION_WRITES = 256;
export const REASON_BYTES = 1_024;

/** Identifies a Raft member by hub id and replica id. A hub that loses its storage becomes a different member. */
export const replica = struct({ hubId: id, replica: uint });
export type Replica = Decoded<typeof replica>;

/**
 * A Raft configuration (thesis §4.3). `outgoing` holds the old voters during a joint configuration, and is otherwise
 * null. `threshold` is the share of voters that a commit needs, in millionths.
 */
export const configuration = struct({
  voters: list(replica, MAX_VOTERS),
  outgoing: nullable(list(replica, MAX_VOTERS)),
  learners: list(replica, MAX_MEMBERS),
  threshold: uint,
});
export type Configuration = Decoded<typeof configuration>;

// ── Commands ─────────────────────────────────────────────────────────────────────────────────────────────────────────

/** Precondition of a write: the key must have this version, where 0 means absent. */
const expectation = nullable(struct({ version: uint }));
/** Precondition of a write: the lock `key` must still have this fencing token. */
const fence = nullable(struct({ key: text(KEY_BYTES), token: uint }));

const transactionCondition = union({
  /** Version 0 means that the key is absent. */
  version: variant(1, { key: text(KEY_BYTES), version: uint }),
  fence: variant(2, { key: text(KEY_BYTES), token: uint }),
  /** No key under the prefix was written or deleted after this revision. */
  unchanged: variant(3, { prefix: text(KEY_BYTES), since: uint }),
  /** The key is absent, or has neither a lease nor a session of Consul's API. */
  unlocked: variant(4, { key: text(KEY_BYTES) }),
  /** The writes fit into the room that only hubs may use, whatever the limits are. */
  "own-room": variant(5, {}),
});
export type TransactionCondition = Decoded<typeof transactionCondition>;

const transactionWrite = union({
  /** `newHolder` gives the key a new fencing token even if its lease stays the same. */
  put: variant(1, { key: text(KEY_BYTES), value: text(VALUE_BYTES), lease: nullable(id), newHolder: bool }),
  delete: variant(2, { key: text(KEY_BYTES) }),
  /** Leaves out the keys that MPREG keeps for itself. */
  "delete-prefix": variant(3, { prefix: text(KEY_BYTES) }),
});
export type TransactionWrite = Decoded<typeof transactionWrite>;

export const PROPOSAL_KINDS = ["write", "ballot"] as const;
export const VOTES = ["yes", "no"] as const;
export type Vote = (typeof VOTES)[number];

/**
 * Operations on a group's state.
 */
export const operation = union({
  put: variant(1, {
    key: text(KEY_BYTES),
    /** The value, encoded as JSON. */
    value: text(VALUE_BYTES),
    expect: expectation,
    fence,
    /** If set, the key is deleted when this lease ends. */
    lease: nullable(id),
  }),
  delete: variant(2, { key: text(KEY_BYTES), expect: expectation, fence }),
  "lease-grant": variant(3, { lease: id, ttlMs: uint }),
  "lease-renew": variant(4, { lease: id }),
  "lease-revoke": variant(5, { lease: id }),
  /** Raises the revision to at least this value. */
  advance: variant(7, { revision: uint }),
  /** Applies all writes in one revision if all conditions hold. */
  transaction: variant(8, {
    conditions: list(transactionCondition, MAX_TRANSACTION_CONDITIONS),
    writes: list(transactionWrite, MAX_TRANSACTION_WRITES),
  }),
  /** Sets the limit on the size of all keys, and raises the other limits of the store. */
  resize: variant(9, { maxBytes: uint }),
  /** Only advances the log's time, which expires overdue leases and proposals. */
  lapse: variant(6, {}),
  propose: variant(10, {
    proposalId: id,
    kindOfProposal: oneOf(PROPOSAL_KINDS),
    key: text(KEY_BYTES),
    value: text(SMALL_VALUE_BYTES),
    expect: expectation,
    /** Required share of yes votes, in millionths. Lower values, including 0, are raised to the group's threshold. */
    threshold: uint,
    timeoutMs: uint,
    /**
     * The proposer's `max_consensus_proposals`. It is part of the command, so that all replicas apply the same limit.
     */
    maxPending: uint,
  }),
  vote: variant(11, {
    proposalId: id,
    voter: id,
    vote: oneOf(VOTES),
    reason: nullable(text(REASON_BYTES)),
    /** True if an operator cast the vote on the hub's behalf. */
    byOperator: bool,
  }),
  withdraw: variant(12, { proposalId: id }),
});
export type Operation = Decoded<typeof operation>;
export type OperationOf<K extends Operation["kind"]> = Extract<Operation, { kind: K }>;

/**
 * A client session (Raft thesis §6.3), used to apply a duplicated command only once. `seq` numbers the commands of one
 * incarnation of a hub, and all commands below `floor` are finished. `replica` is needed because incarnations restart
 * after a storage loss.
 */
export const session = struct({ hubId: id, replica: uint, incarnation: uint, seq: uint, floor: uint });
export type Session = Decoded<typeof session>;
/** The unique id of a command. */
export type SessionName = Omit<Session, "floor">;

export const command = struct({
  session,
  /** The client's Idempotency-Key and a fingerprint of its request. */
  idempotency: nullable(struct({ key: text(255), request: text(128) })),
  operation,
});
export type Command = Decoded<typeof command>;

// ── Entries ──────────────────────────────────────────────────────────────────────────────────────────────────────────

/** A log entry. `at` is the leader's timestamp, which never decreases along the log. */
export const entry = struct({
  term: uint,
  at: uint,
  body: union({
    /** The first entry of each term. It commits the entries of earlier terms (Raft §8). */
    noop: variant(1, {}),
    configuration: variant(2, { configuration }),
    commands: variant(3, { commands: list(command, MAX_COMMANDS) }),
  }),
});
export type Entry = Decoded<typeof entry>;
export const ENTRY_BYTES = 1_048_576;
/** Leaves room for the entry, the message and the relay around a command. */
const COMMAND_BYTES = ENTRY_BYTES - 65_536;

/**
 * Entries and snapshots always use this codec version, because stored logs outlive builds and are replicated byte for
 * byte.
 */
const LOG_VERSION = 2;

export function encodeEntry(value: Entry): Uint8Array<ArrayBuffer> {
  return encode(entry, value, LOG_VERSION);
}

export function decodeEntry(encoded: Uint8Array): Entry | DecodeError {
  return decode(entry, encoded, LOG_VERSION);
}

/**
 * Encodes and decodes a command, so that its proposer applies exactly what the other replicas will. Encoding changes
 * lone surrogates and rounds fractions. Returns a `RangeError` if the command or one of its strings is too large.
 */
export function asCarried(made: Command): Command | RangeError {
  try {
    const encoded = encode(command, made, LOG_VERSION);
    if (encoded.length > COMMAND_BYTES) return new RangeError(`${encoded.length} bytes in all, limit ${COMMAND_BYTES}`);
    return decode(command, encoded, LOG_VERSION) as Command;
  } catch (error) {
    if (error instanceof RangeError) return error;
    throw error;
  }
}

export const SNAPSHOT_BYTES = 128 * 1_024 * 1_024;
const beforeData = { index: uint, term: uint, at: uint, configuration } as const;
const snapshotHead = struct({ ...beforeData, length: uint });

/** A Raft snapshot. `data` is the output of `ReplicatedState.encode`. */
export const snapshot = struct({ ...beforeData, data: bytesInPlace(SNAPSHOT_BYTES) });
export type Snapshot = Decoded<typeof snapshot>;

export function encodeSnapshot(value: Snapshot): Uint8Array<ArrayBuffer> {
  return encode(snapshot, value, LOG_VERSION);
}

/** Turns a writer that holds a state into its snapshot. An isolate has no room for a second copy of a large state. */
export function intoSnapshot(head: Omit<Snapshot, "data">, data: Writer): Uint8Array<ArrayBuffer> {
  data.prepend(encode(snapshotHead, { ...head, length: data.length }, LOG_VERSION));
  return data.release();
}

export function decodeSnapshot(encoded: Uint8Array): Snapshot | DecodeError {
  return decode(snapshot, encoded, LOG_VERSION);
}

// ── The replicated state machine ─────────────────────────────────────────────────────────────────────────────────────

export interface ApplyContext {
  readonly index: number;
  readonly term: number;
  readonly at: Millis;
  /** The Raft configuration in effect at this entry. */
  readonly configuration: Configuration;
}

export interface Applied {
  readonly session: Session;
  readonly reply: Reply;
}

/** Deterministic: the same entries give the same bytes and the same replies on every hub. */
export interface ReplicatedState {
  /** Returns the result of each command, in order. A duplicate changes nothing and gets the original reply. */
  apply(entry: Entry, context: ApplyContext): readonly Applied[];
  /** Returns the cached reply of an applied command, even if it came with a snapshot. Otherwise returns undefined. */
  outcome(session: SessionName): Reply | undefined;
  /** Returns the automatic vote for each open proposal on which `voter` may still vote. */
  verdicts(voter: HubId): readonly Verdict[];
  /** Number of undecided proposals. */
  readonly pending: number;
  /** Returns the log time at which the next lease or proposal expires, or Infinity. */
  nextLapse(): Millis;
  encode(): Uint8Array<ArrayBuffer>;
  /** Replaces the whole state with a snapshot. Throws if `data` is not the output of `encode`. */
  restore(data: Uint8Array): void;
  /** Running hash of all applied entries. Different hashes at the same index mean that replicas have diverged. */
  readonly hash: number;
}

/** A hub's automatic vote on a proposal. It is cast at log time `from`, unless an operator votes for the hub first. */
export interface Verdict {
  readonly proposalId: string;
  readonly vote: Vote;
  readonly reason: string | null;
  readonly from: Millis;
}
