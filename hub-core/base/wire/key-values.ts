/** The interface through which consensus reads and writes a group's strong keys. */
import type { Namespaces } from "../namespaces.ts";
import type { Reply } from "../problem.ts";
import type { Removal } from "../telemetry/removals.ts";
import type { DurationMs, GroupId, Json, Millis } from "../types.ts";
import type { Reader, Writer } from "./bytes.ts";
import type { OperationOf } from "./log.ts";

export type KeyValueOperation = OperationOf<
  "put" | "delete" | "transaction" | "advance" | "resize" | "lease-grant" | "lease-renew" | "lease-revoke"
>;

/** Precondition of a write: the key must have this version, where 0 means absent. Null means unconditional. */
export type Expectation = { readonly version: number } | null;

/** Precondition of a write: the lock `key` must still have this fencing token. */
export type Fence = { readonly key: string; readonly token: number };

/** Keys under this prefix hold declarations and their secrets. Reads, listings and watches behave as if they did not exist. */
export const SECRET_PREFIX = "mpreg/sites/";
/** The keys under `SECRET_PREFIX`, with their values as JSON text. */
export type SecretKeys = ReadonlyMap<
  string,
  { readonly key: string; readonly value: string; readonly version: number }
>;

/** The nearest other keys in the order of listings. Null if there is none on that side. */
export type Neighbours = readonly [before: string | null, after: string | null];

/** A deterministic key-value store, so that all replicas agree. All times are timestamps of log entries. */
export interface KeyValues {
  /**
   * Increases by one with each change. Keys that change together, such as those of an expired lease, share one
   * revision.
   */
  readonly revision: number;
  /** The limit that the last `resize` has set, or null if there was none. */
  readonly resizedTo: number | null;
  apply(operation: KeyValueOperation, at: Millis): Reply;
  /** Changes the replicated state like `advance`, but the watches at this replica continue. */
  skipTo(revision: number): void;
  meets(key: string, expect: Expectation): boolean;
  /** Removes the expired leases and their keys, and returns what it removed. */
  lapse(at: Millis): readonly Removal[];
  /** Resets every lease to its full TTL. Called for each new leader, whose clock may be ahead. */
  refill(at: Millis): void;
  /** Returns when the next lease expires, or Infinity if there is none. */
  nextLapse(): Millis;
  /** Returns the leases that `lapse` would remove. */
  dueLeases(at: Millis): readonly { readonly expiresAt: Millis; readonly ttlMs: DurationMs }[];
  write(writer: Writer): void;
  /** Decodes the output of `write`, and returns a function that installs it as the new state. Throws `DecodeError`. */
  read(reader: Reader, resizedTo?: number | null): () => void;
  /** Returns the same map until one of its keys changes. */
  secrets(): SecretKeys;
  /** The names may be those of secrets. */
  neighbours(key: string): Neighbours;

  // ── Answers, with the field names of docs/reference/API.md ───────────────────────────────────────────────────────────────────

  /** Returns the key, or 404 `key_unknown`. */
  get(key: string): Reply<KeyInGroup>;
  list(asked: KeyPage): Reply<KeyList>;
  /**
   * Returns the changes after `since`, which are none for a future revision. Fails with 410 `compacted` if they are no
   * longer retained.
   */
  changes(asked: ChangesPage): Reply<ChangesAnswer>;
  /** Makes this replica keep the changes under the prefix for a while, even if other writes fill the history. */
  keepChanges(asked: ChangesPage): void;
  /** Returns the lease, or 404 `lease_unknown`. */
  lease(lease: string): Reply<LeaseWithKeys>;
  leases(asked: LeasePage): Reply<LeaseList>;
  usage(): KeyValueUsage;

  // ── Approximate sizes of those answers, which are much cheaper than the answers ────────────────────────────────────

  keyBytes(key: string): number;
  listBytes(asked: KeyPage): number;
  changesBytes(asked: ChangesPage): number;
  leaseBytes(lease: string): number;
}

export interface LeasePage {
  readonly cursor?: string | undefined;
  readonly limit?: number | undefined;
  /** The namespaces that the caller is limited to. */
  readonly within?: Namespaces;
}

export interface KeyPage {
  readonly prefix: string;
  readonly cursor?: string | undefined;
  readonly limit?: number | undefined;
}

export interface ChangesPage {
  readonly prefix: string;
  readonly since: number;
  readonly limit?: number | undefined;
  /** Soft limit on the size of keys and values. The revision that exceeds it is the last of the page. */
  readonly maxBytes?: number | undefined;
}

export interface GroupRevision {
  readonly revision: number;
  readonly group: GroupId;
}

export interface KeyAnswer {
  readonly key: string;
  readonly value: Json;
  readonly version: number;
  readonly create_revision: number;
  readonly fencing_token: number;
  readonly lease: string | null;
}

export interface KeyInGroup extends KeyAnswer, GroupRevision {}

export interface KeyDeleted extends GroupRevision {
  readonly key: string;
  readonly deleted: true;
  readonly version: number;
}

export interface KeyList extends GroupRevision {
  readonly keys: readonly KeyAnswer[];
  /** No key under the prefix was deleted after this revision. */
  readonly last_deletion: number;
  readonly next_cursor: string | null;
}

export interface LeaseAnswer {
  readonly lease_id: string;
  readonly ttl_ms: number;
  readonly granted_at: string;
  readonly expires_at: string;
  readonly group: GroupId;
}

export interface LeaseWithKeys extends LeaseAnswer {
  readonly keys: readonly string[];
}

export interface LeaseRevoked extends GroupRevision {
  readonly lease_id: string;
  readonly revoked: true;
  readonly keys_deleted: number;
}

export interface LeaseList {
  readonly leases: readonly LeaseWithKeys[];
  readonly next_cursor: string | null;
  readonly group: GroupId;
}

export type ChangeAnswer =
  | ({ readonly type: "put"; readonly revision: number } & KeyAnswer)
  | { readonly type: "delete"; readonly revision: number; readonly key: string };

export interface ChangesAnswer {
  readonly group: GroupId;
  readonly changes: readonly ChangeAnswer[];
  /** The revision up to which this page is complete. Pass it as the next `since`. */
  readonly revision: number;
  /** The fingerprint of the revocations against which the hub checked the caller. The hub adds it to the store's answer. */
  readonly revocations?: number;
  /** Whether a quorum has recently confirmed the hub's replica. Only a poll with `confirm` gets this and `more`. */
  readonly confirmed?: boolean;
  /** Whether the replica is ahead of `revision`. */
  readonly more?: boolean;
}

/** Current usage and limit of each bounded resource. */
export type KeyValueUsage = Readonly<
  Record<"keys" | "bytes" | "leases" | "changes" | "change_bytes", { readonly used: number; readonly max: number }>
>;
