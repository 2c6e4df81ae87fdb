/** The form in which a hub stores a record, and the keys of the rows. `migrations` converts the forms of earlier releases. */
import type { StoredRecords } from "../../../base/machine/outbox.ts";
import type { HubId } from "../../../base/types.ts";
import { type Rumor, rulesOf, rumor as rumorCodec } from "../../../base/wire/catalog.ts";
import { DecodeError, decode, encode } from "../../../base/wire/codec.ts";
import type { RecordKind } from "../../../base/wire/record-kind.ts";
import { NEWEST_VERSION, OLDEST_VERSION, RELEASED_VERSION } from "../../../base/wire/versions.ts";
import type { Kinds } from "./kinds.ts";

/** Begins the keys of the stored rows that hold other hubs' records. */
export const SPARE_PREFIX = "spare/";
/** Begins those that hold past deletions of eventual keys. */
export const DELETION_PREFIX = "deleted/";
/** Begins those that say since when a hub has been away. */
export const ABSENCE_PREFIX = "absent/";
const UNPUBLISHED_PREFIXES = [SPARE_PREFIX, DELETION_PREFIX, ABSENCE_PREFIX];

/** False for the rows that gossip never sees. */
export function isOwnLogKey(key: string): boolean {
  return !UNPUBLISHED_PREFIXES.some((prefix) => key.startsWith(prefix));
}

/**
 * Returns the version, followed by the rumor in that version. It is the version of the previous release, which reads the
 * row after a rollback. Only a kind that the previous release lacks gets a later one.
 */
export function storedForm(rumor: Rumor): Uint8Array<ArrayBuffer> {
  const version = Math.max(RELEASED_VERSION, rulesOf(rumor.body).since);
  const encoded = encode(rumorCodec, rumor, version);
  const bytes = new Uint8Array(encoded.length + 1);
  bytes[0] = version;
  bytes.set(encoded, 1);
  return bytes;
}

export function readStored(bytes: Uint8Array, kinds: readonly RecordKind[]): Rumor | DecodeError {
  const version = bytes[0];
  if (version === undefined) return new DecodeError("an empty record");
  if (version < OLDEST_VERSION || version > NEWEST_VERSION) return new DecodeError(`protocol version ${version}`);
  return decode(rumorCodec, bytes.subarray(1), version, kinds);
}

/** Decodes the stored log in sequence order. Also returns the keys of records that are corrupt or invalid. */
export function readStoredLog(
  stored: StoredRecords,
  self: HubId,
  kinds: Kinds,
): readonly [rumors: readonly Rumor[], unreadable: readonly string[]] {
  const rumors: Rumor[] = [];
  const unreadable: string[] = [];
  for (const [key, bytes] of stored) {
    if (!isOwnLogKey(key)) continue;
    const rumor = readStored(bytes, kinds.features);
    if (rumor instanceof DecodeError || rumor.origin !== self || rumor.key !== key || kinds.isUncarried(rumor))
      unreadable.push(key);
    else rumors.push(rumor);
  }
  return [rumors.sort((a, b) => a.seq - b.seq), unreadable];
}
