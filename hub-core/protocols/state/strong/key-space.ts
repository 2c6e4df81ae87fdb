/** The strong keys of a group, with its revision counter and change history. Each mutation creates one revision. */
import { invariant } from "../../../base/types.ts";
import { SECRET_PREFIX, type SecretKeys } from "../../../base/wire/key-values.ts";
import type { TransactionWrite } from "../../../base/wire/log.ts";
import { SortedKeys } from "../sorted-keys.ts";
import type { Leases } from "./leases.ts";
import { MAX_CHANGES } from "./limits.ts";
import { type StoredKey, storedKey, unshare } from "./stored-key.ts";
import { type KeyRevision, WatchHistory } from "./watch-history.ts";
import { WatchedPrefixes } from "./watched-prefixes.ts";

export type KeyWrite = Extract<TransactionWrite, { readonly key: string }>;

/** The revisions between these bounds never existed in this log, so a watcher that has one comes from another. */
export interface Skip {
  readonly from: number;
  readonly to: number;
}

const MAX_SKIPS = 64;

export class KeySpace {
  readonly #keys = new Map<string, StoredKey>();
  readonly sorted: SortedKeys;
  history: WatchHistory;
  watched = new WatchedPrefixes();
  deletions: Deletions;
  readonly #leases: Leases;
  #revision: number;
  #bytes = 0;
  readonly #skips: Skip[];
  #secrets: SecretKeys | null = null;

  /** `keys` must be sorted, and `leases` must contain every lease that they refer to. */
  constructor(
    leases: Leases,
    revision = 0,
    keys: readonly StoredKey[] = [],
    history = new WatchHistory(),
    skips: readonly Skip[] = [],
  ) {
    this.#skips = [...skips];
    this.#leases = leases;
    this.#revision = revision;
    this.history = history;
    history.onEvicted = (change) => this.watched.keep(change);
    this.deletions = new Deletions(this.forgotten);
    for (const change of history.since(this.forgotten) ?? [])
      if (change.put === null) this.deletions.add(change.key, change.revision);
    this.sorted = new SortedKeys(keys.map(({ key }) => key));
    for (const key of keys) this.#hold(key);
  }

  get revision(): number {
    return this.#revision;
  }

  /** The replicated history begins after this revision. This replica may still have the changes before a skip. */
  get forgotten(): number {
    return Math.max(this.history.forgotten, this.#skips.at(-1)?.to ?? 0);
  }

  get skips(): readonly Skip[] {
    return this.#skips;
  }

  get size(): number {
    return this.#keys.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get(key: string): StoredKey | undefined {
    return this.#keys.get(key);
  }

  /** Like `get`, for the answers to clients. */
  visible(key: string): StoredKey | undefined {
    return isSecret(key) ? undefined : this.#keys.get(key);
  }

  /** Returns changes after `since` that include all those under `prefix`, or null if some of those may be gone. */
  changesSince(prefix: string, since: number): Iterable<KeyRevision> | null {
    if (this.#skips.some(({ from, to }) => since > from && since < to)) return null;
    const recent = this.history.since(since);
    if (recent) return recent;
    const evicted = this.watched.since(prefix, since);
    if (evicted) return joined(evicted, this.history);
    return this.#hasLostNothing(prefix, since) ? this.history : null;
  }

  /** True if the present keys prove that no evicted change after `since` was under the prefix. */
  #hasLostNothing(prefix: string, since: number): boolean {
    for (const name of this.sorted.under(prefix, undefined)) {
      const { version, createdAt } = this.#keys.get(name) as StoredKey;
      if (version > since && createdAt <= this.history.forgotten) return false;
    }
    return this.deletions.lastUnder(prefix) <= since;
  }

  secrets(): SecretKeys {
    this.#secrets ??= new Map(
      Array.from(this.sorted.under(SECRET_PREFIX, undefined), (key) => [key, this.#keys.get(key) as StoredKey]),
    );
    return this.#secrets;
  }

  put(key: string, value: string, lease: string | null): StoredKey {
    this.#revision += 1;
    return this.#put(key, value, lease, false);
  }

  /** Applies the writes in a single revision. Deleted keys must exist. An empty list creates no revision. */
  write(writes: readonly KeyWrite[]): void {
    if (writes.length === 0) return;
    this.#revision += 1;
    for (const write of writes) {
      if (write.kind === "put") this.#put(write.key, write.value, write.lease, write.newHolder);
      else this.#delete(write.key);
    }
  }

  delete(keys: readonly string[]): void {
    this.write(keys.map((key) => ({ kind: "delete", key })));
  }

  #put(key: string, value: string, lease: string | null, newHolder: boolean): StoredKey {
    const before = this.#keys.get(key);
    const put = storedKey({
      // Reuse the string that the map already holds, so that the key is stored only once.
      key: before?.key ?? key,
      value,
      version: this.#revision,
      createdAt: before?.createdAt ?? this.#revision,
      heldSince: !newHolder && before !== undefined && before.lease === lease ? before.heldSince : this.#revision,
      lease,
    });
    if (before) this.#release(before);
    else this.sorted.add(put.key);
    this.#hold(put);
    this.history.add({ revision: this.#revision, key: put.key, put });
    return put;
  }

  #delete(key: string): void {
    const before = this.#keys.get(key);
    invariant(before !== undefined, "only keys that are there are deleted");
    this.#release(before);
    this.#keys.delete(key);
    this.sorted.delete(key);
    unshare(before);
    this.deletions.add(key, this.#revision);
    this.history.add({ revision: this.#revision, key, put: null });
  }

  skipTo(revision: number): void {
    if (revision <= this.#revision) return;
    this.#skips.push({ from: this.#revision, to: revision });
    if (this.#skips.length > MAX_SKIPS) this.#skips.splice(0, 2, { from: -1, to: this.#skips[1]?.to ?? 0 });
    this.#revision = revision;
    this.deletions = new Deletions(revision);
  }

  /** Raises the revision and clears the history. Watchers at an earlier revision get 410 `compacted`. */
  advance(revision: number): void {
    if (revision <= this.#revision) return;
    this.#revision = revision;
    this.history = new WatchHistory(revision);
    this.history.onEvicted = (change) => this.watched.keep(change);
    this.watched = new WatchedPrefixes();
    this.deletions = new Deletions(revision);
  }

  #hold(key: StoredKey): void {
    this.#keys.set(key.key, key);
    this.#bytes += key.bytes;
    if (isSecret(key.key)) this.#secrets = null;
    if (key.lease === null) return;
    const lease = this.#leases.get(key.lease);
    invariant(lease !== undefined, "a key is attached to a lease that there is");
    lease.keys.add(key.key);
  }

  #release({ key, bytes, lease }: StoredKey): void {
    this.#bytes -= bytes;
    if (isSecret(key)) this.#secrets = null;
    if (lease !== null) this.#leases.get(lease)?.keys.delete(key);
  }
}

export function isSecret(key: string): boolean {
  return key.startsWith(SECRET_PREFIX);
}

/**
 * The revisions of recent deletions, so that a listing can report when its prefix last changed. They are not part of
 * the replicated state. A replica that has forgotten a deletion reports a later revision, and never an earlier one.
 */
class Deletions {
  /** Oldest first. */
  readonly #revisions = new Map<string, number>();
  #sorted = new SortedKeys();
  #forgotten: number;

  /** Deletions up to the revision `forgotten` are unknown. */
  constructor(forgotten: number) {
    this.#forgotten = forgotten;
  }

  add(key: string, revision: number): void {
    if (!this.#revisions.delete(key)) this.#sorted.add(key);
    this.#revisions.set(key, revision);
    if (this.#revisions.size > MAX_CHANGES) this.#forgetHalf();
  }

  lastUnder(prefix: string): number {
    let last = this.#forgotten;
    for (const key of this.#sorted.under(prefix, undefined)) last = Math.max(last, this.#revisions.get(key) as number);
    return last;
  }

  /** Forgetting changes the answer for every prefix, so it should be rare. */
  #forgetHalf(): void {
    for (const [key, revision] of this.#revisions) {
      if (this.#revisions.size <= MAX_CHANGES / 2) break;
      this.#revisions.delete(key);
      this.#forgotten = revision;
    }
    this.#sorted = new SortedKeys([...this.#revisions.keys()].sort());
  }
}

function* joined<T>(first: Iterable<T>, second: Iterable<T>): Iterable<T> {
  yield* first;
  yield* second;
}
