/**
 * A codec wrapper with a fixed-size cache of recent values and their bytes. Forwarded records are not encoded again,
 * and duplicates are not decoded again. Decoded values are shared and must not be mutated.
 */
import { hashBytes, Writer } from "./bytes.ts";
import type { Codec, Reader } from "./codec.ts";
import { NEWEST_VERSION } from "./versions.ts";

/** Entries share buffers of this size, because allocating a buffer takes longer than encoding a record. */
const SLAB_BYTES = 8_192;

interface CacheEntry<T> {
  readonly version: number;
  readonly bytes: Uint8Array;
  readonly value: T;
}

/** A value's cache slot and encoded length. Another value may have taken the slot since. */
interface Place {
  readonly slot: number;
  readonly version: number;
  readonly length: number;
}

export interface CachedCodec<T> extends Codec<T> {
  /** How many bytes `value` takes in that version. */
  size(value: T, version: number): number;
}

/**
 * `slots` is the cache size, and on a collision the newer value wins. `keyLength` maps a value's first byte to the length
 * of the prefix to hash. A cache hit still compares all bytes. `isReadable` keeps a value from a reader that could not
 * have decoded it.
 */
export function cachedCodec<T extends object>(
  codec: Codec<T>,
  slots: number,
  keyLength: (first: number) => number,
  isReadable: (value: T, reader: Reader) => boolean = () => true,
): CachedCodec<T> {
  const kept: (CacheEntry<T> | undefined)[] = new Array(slots).fill(undefined);
  const places = new WeakMap<T, Place>();
  let free = new Uint8Array(0);
  const keep = (slot: number, version: number, given: Uint8Array, value: T): Place => {
    if (free.length < given.length) free = new Uint8Array(Math.max(SLAB_BYTES, given.length));
    const bytes = free.subarray(0, given.length);
    bytes.set(given);
    free = free.subarray(given.length);
    const place = { slot, version, length: bytes.length };
    kept[slot] = { version, bytes, value };
    places.set(value, place);
    return place;
  };
  const writeUncached = (w: Writer, value: T): Place => {
    const start = w.length;
    codec.write(w, value);
    return { slot: -1, version: w.version, length: w.length - start };
  };
  const write = (w: Writer, value: T): Place => {
    // Do not cache older versions. They omit fields, so decoding their bytes must not return the full value.
    if (w.version !== NEWEST_VERSION) return writeUncached(w, value);
    const place = places.get(value);
    const memory = place && kept[place.slot];
    if (place && memory?.value === value && memory.version === w.version) {
      w.raw(memory.bytes);
      return place;
    }
    const start = w.length;
    codec.write(w, value);
    const bytes = w.since(start);
    return keep(hashBytes(bytes, 0, keyLength(bytes[0] ?? 0)) % slots, w.version, bytes, value);
  };
  const size = (value: T, version: number): number => {
    const place = places.get(value);
    if (place?.version === version) return place.length;
    const writer = Writer.borrow(version);
    const { length } = write(writer, value);
    writer.giveBack();
    return length;
  };
  const read = (r: Reader): T => {
    const slot = r.hashAhead(keyLength(r.next)) % slots;
    const known = kept[slot];
    if (known?.version === r.version && isReadable(known.value, r) && r.skip(known.bytes)) return known.value;
    const start = r.position;
    const value = codec.read(r);
    keep(slot, r.version, r.since(start), value);
    return value;
  };
  return { write, read, size };
}
