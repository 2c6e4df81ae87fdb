/** The strong keys of a group, with its revision counter and change history. Each mutation creates one revision. */
import { invariant } from "../../../base/types.ts";
import { SECRET_PREFIX, type SecretKeys } from "../../../base/wire/key-values.ts";
import type { TransactionWrite } from "../../../base/wire/log.ts";
import { Deletions } from "./deletions.ts";
import type { Leases } from "./leases.ts";
import { SortedKeys } from "./sorted-keys.ts";
import { type StoredKey, storedKey, unshare } from "./stored-key.ts";
import { WatchHistory } from "./watch-history.ts";

export type KeyWrite = Extract<TransactionWrite, { readonly key: string }>;

export class KeySpace {
  readonly #keys = new Map<string, StoredKey>();
  readonly sorted: SortedKeys;
  history: WatchHistory;
  deletions: Deletions;
  readonly #leases: Leases;
  #revision: number;
  #bytes = 0;
  #secrets: SecretKeys | null = null;

  /** `keys` must be sorted, and `leases` must contain every lease that they refer to. */
  constructor(leases: Leases, revision = 0, keys: readonly StoredKey[] = [], history = new WatchHistory()) {
    this.#leases = leases;
    this.#revision = revision;
    this.history = history;
    this.deletions = new Deletions(history.forgotten);
    for (const change of history) if (change.put === null) this.deletions.add(change.key, change.revision);
    this.sorted = new SortedKeys(keys.map(({ key }) => key));
    for (const key of keys) this.#hold(key);
  }

  get revision(): number {
    return this.#revision;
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

  /** Raises the revision and clears the history. Watchers at an earlier revision get 410 `compacted`. */
  advance(revision: number): void {
    if (revision <= this.#revision) return;
    this.#revision = revision;
    this.history = new WatchHistory(revision);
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
