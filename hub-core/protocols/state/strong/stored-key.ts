import { SharedValues } from "../../../base/json/shared-values.ts";
import { hash32 } from "../../../base/random.ts";
import { HIGHEST_MAX_BYTES, MAX_KEYS, RESERVE } from "./limits.ts";

/** An immutable version of a key. A put creates a new object. */
export interface StoredKey {
  readonly key: string;
  /** The value, encoded as JSON. */
  readonly value: string;
  /** The revision of the last change. Versions therefore never repeat, even if the key is deleted and recreated. */
  readonly version: number;
  readonly createdAt: number;
  /** The fencing token: the revision at which the key was created or its lease last changed. */
  readonly heldSince: number;
  readonly lease: string | null;
  /** Combined UTF-8 size of the key and the value. */
  readonly bytes: number;
}

/** Pool of keys shared by the replicas in one isolate, sized for one full group. */
const shared = new SharedValues<StoredKey>({
  maxValues: MAX_KEYS + RESERVE.keys,
  maxBytes: HIGHEST_MAX_BYTES + RESERVE.bytes,
  sizeOf: ({ bytes }) => bytes,
});

/** Creates a key, or reuses an identical one from another replica in this isolate to save memory. */
export function storedKey(fields: Omit<StoredKey, "bytes">): StoredKey {
  const { key, value, version, createdAt, heldSince, lease } = fields;
  const hash = hash32(key);
  const isSame = (held: StoredKey): boolean =>
    held.version === version &&
    held.createdAt === createdAt &&
    held.heldSince === heldSince &&
    held.lease === lease &&
    held.key === key &&
    held.value === value;
  const made = (): StoredKey => {
    const bytes = utf8Bytes(key) + utf8Bytes(value);
    return { key, value, version, createdAt, heldSince, lease, bytes };
  };
  return shared.find(hash, isSame) ?? shared.keep(hash, made());
}

/** Call it for a deleted key, whose value the pool would otherwise keep. */
export function unshare(deleted: StoredKey): void {
  shared.forget(hash32(deleted.key), deleted);
}

export function utf8Bytes(text: string): number {
  let bytes = text.length;
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code < 0x80) continue;
    // A surrogate pair takes four bytes, two per half. A lone surrogate is encoded as U+FFFD, which takes three.
    bytes += code < 0x800 || isPaired(text, i, code) ? 1 : 2;
  }
  return bytes;
}

function isPaired(text: string, i: number, code: number): boolean {
  if (code >= 0xd800 && code < 0xdc00) return (text.charCodeAt(i + 1) & 0xfc00) === 0xdc00;
  return code >= 0xdc00 && code < 0xe000 && (text.charCodeAt(i - 1) & 0xfc00) === 0xd800;
}
