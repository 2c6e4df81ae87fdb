/**
 * Strongly consistent keys with etcd's data model: a group-wide revision, compare-and-set, fencing tokens, leases and
 * watches. Every operation is fully validated before it changes anything.
 */
import { isJson } from "../../../base/json/is-json.ts";
import { answered, type Reply } from "../../../base/problem.ts";
import type { Removal } from "../../../base/telemetry/removals.ts";
import { type GroupId, type Millis, unreachable } from "../../../base/types.ts";
import type { Reader, Writer } from "../../../base/wire/bytes.ts";
import type {
  ChangesAnswer,
  ChangesPage,
  Expectation,
  Fence,
  GroupRevision,
  KeyDeleted,
  KeyInGroup,
  KeyList,
  KeyPage,
  KeyValueOperation,
  KeyValues,
  KeyValueUsage,
  LeaseAnswer,
  LeaseList,
  LeasePage,
  LeaseRevoked,
  LeaseWithKeys,
  Neighbours,
  SecretKeys,
} from "../../../base/wire/key-values.ts";
import type { OperationOf, TransactionCondition, TransactionWrite } from "../../../base/wire/log.ts";
import {
  answerBytesOf,
  changesSince,
  keyAnswer,
  leaseAnswer,
  listKeys,
  listLeases,
  metadataOf,
  pageOfChanges,
  pageOfKeys,
} from "./answers.ts";
import { isInternal, isLock } from "./internal-keys.ts";
import { KeySpace, type KeyWrite } from "./key-space.ts";
import { type Lease, Leases } from "./leases.ts";
import {
  FIRST_MAX_BYTES,
  FIRST_MAX_LEASES,
  MAX_CHANGE_BYTES,
  MAX_CHANGES,
  MAX_KEYS,
  MAX_LEASE_MS,
  MAX_LEASES,
  MIN_LEASE_MS,
  OWN_ROOM,
  RESERVE,
} from "./limits.ts";
import {
  fencedOff,
  keyLocked,
  keyUnknown,
  leaseExists,
  leaseTtl,
  leaseUnknown,
  noRoom,
  notJson,
  prefixChanged,
  versionMismatch,
} from "./refusals.ts";
import { readContents, writeContents } from "./stored-form.ts";
import { utf8Bytes } from "./stored-key.ts";

type Put = Pick<OperationOf<"put">, "key" | "value" | "lease">;

export class StrongKeyValues implements KeyValues {
  readonly #group: GroupId;
  #leases = new Leases();
  #space = new KeySpace(this.#leases);
  #resizedTo: number | null = null;

  constructor(group: GroupId) {
    this.#group = group;
  }

  get revision(): number {
    return this.#space.revision;
  }

  get resizedTo(): number | null {
    return this.#resizedTo;
  }

  apply(operation: KeyValueOperation, at: Millis): Reply {
    switch (operation.kind) {
      case "put":
        return this.#put(operation);
      case "delete":
        return this.#delete(operation);
      case "transaction":
        return this.#transact(operation);
      case "advance":
        this.#space.advance(operation.revision);
        return answered<GroupRevision>({ revision: this.revision, group: this.#group });
      case "resize":
        this.#resizedTo = operation.maxBytes;
        return answered<GroupRevision>({ revision: this.revision, group: this.#group });
      case "lease-grant":
        return this.#grant(operation.lease, operation.ttlMs, at);
      case "lease-renew":
        return this.#renew(operation.lease, at);
      case "lease-revoke":
        return this.#revoke(operation.lease);
      default:
        return unreachable(operation);
    }
  }

  skipTo(revision: number): void {
    this.#space.skipTo(revision);
  }

  meets(key: string, expect: Expectation): boolean {
    return expect === null || expect.version === (this.#space.get(key)?.version ?? 0);
  }

  // ── Writes ─────────────────────────────────────────────────────────────────────────────────────────────────────────

  #put({ key, value, expect, fence, lease }: OperationOf<"put">): Reply<Omit<KeyInGroup, "value">> {
    const before = this.#space.get(key);
    const refusal = this.#precondition(key, expect, fence);
    if (refusal) return refusal;
    if (lease !== null && !this.#leases.get(lease)) return leaseUnknown(lease);
    // Reject invalid JSON now, because every later read parses the value.
    if (!isJson(value)) return notJson(key);
    const full = this.#shortage([{ key, value, lease }], before ? [before] : []);
    if (full) return full;
    const put = this.#space.put(key, value, lease);
    return answered({ ...metadataOf(put), revision: put.version, group: this.#group }, before ? 200 : 201);
  }

  #delete({ key, expect, fence }: OperationOf<"delete">): Reply<KeyDeleted> {
    const refusal = this.#precondition(key, expect, fence);
    if (refusal) return refusal;
    const before = this.#space.get(key);
    if (!before) return keyUnknown(key);
    this.#space.delete([key]);
    return answered({ key, deleted: true, version: before.version, revision: this.revision, group: this.#group });
  }

  #transact({ conditions, writes }: OperationOf<"transaction">): Reply {
    for (const condition of conditions) {
      const refusal = this.#violation(condition);
      if (refusal) return refusal;
    }
    const effective = this.#resolved(writes);
    const puts = effective.filter((write) => write.kind === "put");
    for (const { key, value, lease } of puts) {
      if (lease !== null && !this.#leases.get(lease)) return leaseUnknown(lease);
      if (!isJson(value)) return notJson(key);
    }
    const replaced = effective.flatMap(({ key }) => this.#space.get(key) ?? []);
    const full = this.#shortage(
      puts,
      replaced,
      conditions.some(({ kind }) => kind === "own-room"),
    );
    if (full) return full;
    this.#space.write(effective);
    return answered({ revision: this.revision, group: this.#group });
  }

  /** Returns the last write of each key, without deletions of absent keys. */
  #resolved(writes: readonly TransactionWrite[]): KeyWrite[] {
    const last = new Map<string, KeyWrite>();
    for (const write of writes) {
      if (write.kind !== "delete-prefix") {
        last.set(write.key, write);
        continue;
      }
      for (const key of [...last.keys(), ...this.#space.sorted.under(write.prefix, undefined)])
        if (key.startsWith(write.prefix) && !isInternal(key)) last.set(key, { kind: "delete", key });
    }
    return [...last.values()].filter(({ kind, key }) => kind === "put" || this.#space.get(key));
  }

  /** A store can be above its limits, so only growth is refused. `replaced` are the keys that are written or deleted. */
  #shortage(puts: readonly Put[], replaced: readonly { readonly bytes: number }[], isOwn = false): Reply<never> | null {
    const keys = puts.length - replaced.length;
    const bytes = puts.reduce((sum, put) => sum + sizeOf(put), 0) - replaced.reduce((sum, key) => sum + key.bytes, 0);
    const reserve = this.#resizedTo !== null && puts.every(mayUseReserve) ? RESERVE : { keys: 0, bytes: 0 };
    const max = isOwn ? OWN_ROOM : { keys: MAX_KEYS + reserve.keys, bytes: this.#maxBytes + reserve.bytes };
    if (keys > 0 && this.#space.size + keys > max.keys) return noRoom("key", this.usage());
    if (bytes > 0 && this.#space.bytes + bytes > max.bytes) return noRoom("value", this.usage());
    return null;
  }

  get #maxBytes(): number {
    return this.#resizedTo ?? FIRST_MAX_BYTES;
  }

  get #maxLeases(): number {
    return this.#resizedTo === null ? FIRST_MAX_LEASES : MAX_LEASES;
  }

  #violation(condition: TransactionCondition): Reply<never> | null {
    if (condition.kind === "own-room") return null;
    if (condition.kind === "unlocked") {
      const held = this.#space.get(condition.key);
      return held && isLock(held) ? keyLocked(held.key) : null;
    }
    if (condition.kind === "version") return this.#precondition(condition.key, condition, null);
    if (condition.kind === "fence") return this.#precondition(condition.key, null, condition);
    const { prefix, since } = condition;
    const changes = since > this.revision || since < this.#space.forgotten ? null : this.#space.history.since(since);
    const isUnchanged = changes !== null && ![...changes].some(({ key }) => key.startsWith(prefix));
    return isUnchanged ? null : prefixChanged(prefix, since);
  }

  /** Checks the fencing token before the version, so that a client that lost its lock always gets `fenced_off`. */
  #precondition(key: string, expect: Expectation, fence: Fence | null): Reply<never> | null {
    if (fence !== null) {
      const held = this.#space.get(fence.key);
      if (held?.heldSince !== fence.token) return fencedOff(fence, held);
    }
    if (this.meets(key, expect)) return null;
    return versionMismatch(key, expect?.version ?? 0, this.#space.get(key));
  }

  // ── Leases ─────────────────────────────────────────────────────────────────────────────────────────────────────────

  #grant(name: string, ttlMs: number, at: Millis): Reply<LeaseAnswer> {
    if (ttlMs < MIN_LEASE_MS || ttlMs > MAX_LEASE_MS) return leaseTtl(ttlMs);
    if (this.#leases.get(name)) return leaseExists(name);
    if (this.#leases.size >= this.#maxLeases) return noRoom("lease", this.usage());
    const lease: Lease = { lease: name, ttlMs, grantedAt: at, expiresAt: at + ttlMs, keys: new Set() };
    this.#leases.add(lease);
    return answered(leaseAnswer(lease, this.#group), 201);
  }

  #renew(name: string, at: Millis): Reply<LeaseAnswer> {
    const lease = this.#leases.get(name);
    if (!lease) return leaseUnknown(name);
    this.#leases.extend(lease, at);
    return answered(leaseAnswer(lease, this.#group));
  }

  #revoke(name: string): Reply<LeaseRevoked> {
    const lease = this.#leases.get(name);
    if (!lease) return leaseUnknown(name);
    const keys = lease.keys.size;
    this.#end(lease);
    return answered({ lease_id: name, revoked: true, keys_deleted: keys, revision: this.revision, group: this.#group });
  }

  lapse(at: Millis): readonly Removal[] {
    this.#space.watched.expire(at);
    const removals: Removal[] = [];
    for (const lease of this.#leases.due(at)) {
      removals.push({ action: "lease.expire", target: lease.lease });
      for (const key of lease.keys) removals.push({ action: "state.expire", target: `${this.#group}:${key}` });
      this.#end(lease);
    }
    return removals;
  }

  refill(at: Millis): void {
    this.#leases.refill(at);
  }

  nextLapse(): Millis {
    return this.#leases.nextExpiry();
  }

  dueLeases(at: Millis): readonly Lease[] {
    return this.#leases.due(at);
  }

  #end(lease: Lease): void {
    this.#space.delete([...lease.keys].sort());
    this.#leases.remove(lease);
  }

  // ── Snapshots ──────────────────────────────────────────────────────────────────────────────────────────────────────

  write(writer: Writer): void {
    writeContents(writer, this.#space, this.#leases);
  }

  read(reader: Reader, resizedTo: number | null = null): () => void {
    const { space, leases } = readContents(reader);
    return () => {
      this.#space = space;
      this.#leases = leases;
      this.#resizedTo = resizedTo;
    };
  }

  // ── Queries ────────────────────────────────────────────────────────────────────────────────────────────────────────

  secrets(): SecretKeys {
    return this.#space.secrets();
  }

  neighbours(key: string): Neighbours {
    return this.#space.sorted.neighbours(key);
  }

  get(key: string): Reply<KeyInGroup> {
    const held = this.#space.visible(key);
    if (!held) return keyUnknown(key);
    return answered({ ...keyAnswer(held), revision: this.revision, group: this.#group });
  }

  list(asked: KeyPage): Reply<KeyList> {
    return listKeys(this.#space, this.#group, asked);
  }

  changes(asked: ChangesPage): Reply<ChangesAnswer> {
    return changesSince(this.#space, this.#group, asked);
  }

  keepChanges({ prefix, since }: ChangesPage): void {
    this.#space.watched.polled(prefix, since, this.#space.history.forgotten);
  }

  lease(name: string): Reply<LeaseWithKeys> {
    const lease = this.#leases.get(name);
    if (!lease) return leaseUnknown(name);
    return answered({ ...leaseAnswer(lease, this.#group), keys: [...lease.keys].sort() });
  }

  leases(asked: LeasePage): Reply<LeaseList> {
    return listLeases(this.#leases.sorted(), this.#group, asked);
  }

  keyBytes(key: string): number {
    return this.#space.visible(key)?.bytes ?? 0;
  }

  listBytes(asked: KeyPage): number {
    return answerBytesOf(pageOfKeys(this.#space, asked));
  }

  changesBytes(asked: ChangesPage): number {
    return answerBytesOf(pageOfChanges(this.#space, asked));
  }

  leaseBytes(name: string): number {
    let bytes = 0;
    for (const key of this.#leases.get(name)?.keys ?? []) bytes += key.length;
    return bytes;
  }

  usage(): KeyValueUsage {
    const { size, bytes, history } = this.#space;
    return {
      keys: { used: size, max: MAX_KEYS },
      bytes: { used: bytes, max: this.#maxBytes },
      leases: { used: this.#leases.size, max: this.#maxLeases },
      changes: { used: history.size, max: MAX_CHANGES },
      change_bytes: { used: history.bytes, max: MAX_CHANGE_BYTES },
    };
  }
}

function sizeOf({ key, value }: Put): number {
  return utf8Bytes(key) + utf8Bytes(value);
}

export function mayUseReserve(put: Put): boolean {
  return (isLock(put) || isInternal(put.key)) && sizeOf(put) <= RESERVE.bytesPerKey;
}
