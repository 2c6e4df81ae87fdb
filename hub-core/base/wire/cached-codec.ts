/**
 * A codec wrapper with a fixed-size cache of recent values and their bytes. Forwarded records are not encoded again,
 * and duplicates are not decoded again. Decoded values are shared and must not be mutated.
 */
import { hashBytes, Writer } from "./bytes.ts";
import type { Codec, Reader } from "./codec.ts";
import { NEWEST_VERSION } from "./versions.ts";

/** Entries share buffers of this size, because allocating a buffer takes longer than encoding a record. */
const SLAB_BYTES = 32_768;
/** Only the entries in the newest buffers stay, because a single entry keeps its whole buffer alive. */
const MAX_SLABS = 32;

interface CacheEntry<T> {
  readonly version: number;
  readonly slab: ArrayBuffer;
  readonly bytes: Uint8Array;
  readonly value: T;
}

/**
 * A value's length in the newest version, times the number of slots, plus its slot. Another value may have taken the
 * slot since. Every stored value has a place, and a small number needs no object.
 */
type Place = number;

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
  const slabs: ArrayBuffer[] = [];
  const addSlab = (least: number): void => {
    free = new Uint8Array(Math.max(SLAB_BYTES, least));
    if (slabs.push(free.buffer) <= MAX_SLABS) return;
    const oldest = slabs.shift();
    for (let slot = 0; slot < slots; slot++) if (kept[slot]?.slab === oldest) kept[slot] = undefined;
  };
  const keep = (slot: number, version: number, given: Uint8Array, value: T): void => {
    if (free.length < given.length) addSlab(given.length);
    const bytes = free.subarray(0, given.length);
    bytes.set(given);
    free = free.subarray(given.length);
    kept[slot] = { version, slab: free.buffer, bytes, value };
    if (version === NEWEST_VERSION) places.set(value, bytes.length * slots + slot);
  };
  const write = (w: Writer, value: T): void => {
    // Do not cache older versions. They omit fields, so decoding their bytes must not return the full value.
    if (w.version !== NEWEST_VERSION) return codec.write(w, value);
    const memory = kept[(places.get(value) ?? 0) % slots];
    if (memory?.value === value && memory.version === w.version) return w.raw(memory.bytes);
    const start = w.length;
    codec.write(w, value);
    const bytes = w.since(start);
    keep(hashBytes(bytes, 0, keyLength(bytes[0] ?? 0)) % slots, w.version, bytes, value);
  };
  const size = (value: T, version: number): number => {
    const place = version === NEWEST_VERSION ? places.get(value) : undefined;
    if (place !== undefined) return Math.floor(place / slots);
    const writer = Writer.borrow(version);
    write(writer, value);
    const { length } = writer;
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
