/** Formats keys, changes and leases for the API, with the field names of docs/reference/API.md. */
import { parseExactly } from "../../../base/json/exact-json.ts";
import { coversKey } from "../../../base/namespaces.ts";
import { pageSize } from "../../../base/page-size.ts";
import { answered, type Reply, refused } from "../../../base/problem.ts";
import { isoTime } from "../../../base/time/iso-time.ts";
import type { GroupId } from "../../../base/types.ts";
import type {
  ChangeAnswer,
  ChangesAnswer,
  ChangesPage,
  KeyAnswer,
  KeyList,
  KeyPage,
  LeaseAnswer,
  LeaseList,
  LeasePage,
  LeaseWithKeys,
} from "../../../base/wire/key-values.ts";
import { isSecret, type KeySpace } from "./key-space.ts";
import type { Lease } from "./leases.ts";
import { MAX_PAGE_BYTES } from "./limits.ts";
import { type StoredKey, utf8Bytes } from "./stored-key.ts";
import type { KeyRevision } from "./watch-history.ts";

/** Returns a key's metadata without its value. */
export function metadataOf(key: StoredKey): Omit<KeyAnswer, "value"> {
  return {
    key: key.key,
    version: key.version,
    create_revision: key.createdAt,
    fencing_token: key.heldSince,
    lease: key.lease,
  };
}

export function keyAnswer(key: StoredKey): KeyAnswer {
  return { ...metadataOf(key), value: parseExactly(key.value) };
}

/** Approximate size of the field names and numbers around a key or a change. */
const METADATA_BYTES = 100;

interface Page<T> {
  readonly items: readonly T[];
  /** Size of the keys and values. */
  readonly bytes: number;
}

export function answerBytesOf(page: Page<unknown> | null): number {
  return page === null ? 0 : page.bytes + page.items.length * METADATA_BYTES;
}

export function pageOfKeys(
  space: KeySpace,
  { prefix, cursor, limit }: KeyPage,
): Page<StoredKey> & { readonly next: string | null } {
  const size = pageSize(limit);
  const items: StoredKey[] = [];
  let bytes = 0;
  for (const name of space.sorted.under(prefix, cursor)) {
    if (isSecret(name)) continue;
    if (items.length === size || bytes > MAX_PAGE_BYTES) return { items, bytes, next: items.at(-1)?.key ?? null };
    const key = space.get(name) as StoredKey;
    items.push(key);
    bytes += key.bytes;
  }
  return { items, bytes, next: null };
}

export function listKeys(space: KeySpace, group: GroupId, asked: KeyPage): Reply<KeyList> {
  const { items, next } = pageOfKeys(space, asked);
  const revisions = { revision: space.revision, last_deletion: space.deletions.lastUnder(asked.prefix) };
  return answered({ keys: items.map(keyAnswer), next_cursor: next, ...revisions, group });
}

/**
 * Returns a page of changes after revision `since`, or null if they are no longer retained. The changes of one revision
 * are never split across pages.
 */
export function pageOfChanges(
  space: KeySpace,
  { prefix, since, limit, maxBytes = MAX_PAGE_BYTES }: ChangesPage,
): (Page<KeyRevision> & { readonly reached: number }) | null {
  const history = space.changesSince(prefix, since);
  if (history === null) return null;
  const size = pageSize(limit);
  const items: KeyRevision[] = [];
  let bytes = 0;
  let reached = since;
  for (const change of history) {
    if (change.revision !== reached && (items.length >= size || bytes > Math.min(maxBytes, MAX_PAGE_BYTES)))
      return { items, bytes, reached };
    reached = change.revision;
    if (!change.key.startsWith(prefix) || isSecret(change.key)) continue;
    items.push(change);
    bytes += change.put?.bytes ?? change.key.length;
  }
  return { items, bytes, reached: Math.max(since, space.revision) };
}

export function changesSince(space: KeySpace, group: GroupId, asked: ChangesPage): Reply<ChangesAnswer> {
  const page = pageOfChanges(space, asked);
  if (page === null) return compacted(space, asked.since);
  return answered({ changes: page.items.map(changeAnswer), revision: page.reached, group });
}

function compacted(space: KeySpace, since: number): Reply<never> {
  const { forgotten } = space;
  const detail = `Changes up to revision ${forgotten} are no longer kept, and you asked for those after ${since}. List the keys, and watch from the revision in that response.`;
  return refused(410, "compacted", detail, { compacted_revision: forgotten, revision: space.revision });
}

function changeAnswer({ revision, key, put }: KeyRevision): ChangeAnswer {
  return put === null ? { type: "delete", key, revision } : { type: "put", ...keyAnswer(put), revision };
}

export function leaseAnswer({ lease, ttlMs, grantedAt, expiresAt }: Lease, group: GroupId): LeaseAnswer {
  return { lease_id: lease, ttl_ms: ttlMs, granted_at: isoTime(grantedAt), expires_at: isoTime(expiresAt), group };
}

export function listLeases(
  sorted: readonly Lease[],
  group: GroupId,
  { cursor = "", limit, within = null }: LeasePage,
): Reply<LeaseList> {
  const leases: LeaseWithKeys[] = [];
  let bytes = 0;
  for (const lease of sorted.filter((each) => each.lease > cursor)) {
    const keys = [...lease.keys].sort();
    // Hide leases without keys from restricted callers. Such a lease may belong to any namespace, and its id is enough
    // to revoke it.
    const isVisible = within === null || (keys.length > 0 && keys.every((key) => coversKey(within, key)));
    if (!isVisible) continue;
    if (leases.length === pageSize(limit) || bytes > MAX_PAGE_BYTES)
      return answered({ leases, next_cursor: leases.at(-1)?.lease_id ?? null, group });
    leases.push({ ...leaseAnswer(lease, group), keys });
    bytes += keys.reduce((sum, key) => sum + utf8Bytes(key), 0);
  }
  return answered({ leases, next_cursor: null, group });
}
