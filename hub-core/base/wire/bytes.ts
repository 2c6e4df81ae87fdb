/**
 * Binary reader and writer: little-endian, integers as LEB128 varints, text as UTF-8. Reading past the end throws a
 * `DecodeError`.
 */
import type { RecordKind } from "./record-kind.ts";

export class DecodeError extends Error {
  override readonly name = "DecodeError";
}

const textEncoder = new TextEncoder();
const textDecoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Pool of reusable writers, which avoids allocating a buffer for every frame. */
const idle: Writer[] = [];
const MAX_IDLE = 4;
/** A writer whose buffer has grown beyond this size is not returned to the pool. */
const MAX_IDLE_BYTES = 262_144;
/** A longer text is written faster by the native encoder than character by character. */
const MAX_COPIED_CHARS = 1_024;

export class Writer {
  #bytes: Uint8Array;
  #view: DataView | null = null;
  #length = 0;
  #version: number;

  constructor(version: number, initialCapacity = 256) {
    this.#version = version;
    this.#bytes = new Uint8Array(initialCapacity);
  }

  /** Takes an empty writer from the pool. Call `giveBack` after copying its output. */
  static borrow(version: number): Writer {
    const writer = idle.pop() ?? new Writer(version, 4_096);
    writer.#version = version;
    writer.#length = 0;
    return writer;
  }

  giveBack(): void {
    if (idle.length < MAX_IDLE && this.#bytes.length <= MAX_IDLE_BYTES) idle.push(this);
  }

  get version(): number {
    return this.#version;
  }

  get length(): number {
    return this.#length;
  }

  u8(value: number): void {
    this.#reserve(1);
    this.#bytes[this.#length++] = value;
  }

  varint(value: number): void {
    this.#reserve(8);
    let rest = value;
    while (rest >= 0x80) {
      this.#bytes[this.#length++] = (rest % 0x80) | 0x80;
      rest = Math.floor(rest / 0x80);
    }
    this.#bytes[this.#length++] = rest;
  }

  f64(value: number): void {
    this.#reserve(8);
    this.#view ??= new DataView(this.#bytes.buffer);
    this.#view.setFloat64(this.#length, value, true);
    this.#length += 8;
  }

  raw(value: Uint8Array): void {
    this.#reserve(value.length);
    this.#bytes.set(value, this.#length);
    this.#length += value.length;
  }

  /** Writes one byte for each character. */
  latin1(value: string): void {
    const { length } = value;
    this.#reserve(length);
    const bytes = this.#bytes;
    const at = this.#length;
    for (let i = 0; i < length; i++) bytes[at + i] = value.charCodeAt(i);
    this.#length += length;
  }

  /** Writes a UTF-8 string, prefixed with its length in bytes. */
  text(value: string, maxBytes: number): void {
    const start = this.#length;
    // Fast path: most ids and addresses are ASCII, which needs no encoding.
    if (value.length <= Math.min(maxBytes, MAX_COPIED_CHARS) && this.#ascii(value)) return;
    this.#length = start;
    const utf8 = textEncoder.encode(value);
    if (utf8.length > maxBytes) throw new RangeError(`text of ${utf8.length} bytes, limit ${maxBytes}`);
    this.varint(utf8.length);
    this.raw(utf8);
  }

  prepend(value: Uint8Array): void {
    this.#reserve(value.length);
    this.#bytes.copyWithin(value.length, 0, this.#length).set(value);
    this.#length += value.length;
  }

  /** Truncates the output to `length` bytes. */
  cut(length: number): void {
    this.#length = Math.min(this.#length, length);
  }

  /** Returns a copy of the output from offset `start`, so that the writer can be reused. */
  finish(start = 0): Uint8Array<ArrayBuffer> {
    return this.#bytes.slice(start, this.#length) as Uint8Array<ArrayBuffer>;
  }

  /** Returns the output from offset `start` without a copy. It is valid until the next write. */
  since(start: number): Uint8Array {
    return this.#bytes.subarray(start, this.#length);
  }

  /** Returns the output, without a copy unless most of the buffer is unused. The writer must not be used again. */
  release(): Uint8Array<ArrayBuffer> {
    if (this.#length < this.#bytes.length / 2) return this.finish();
    return this.#bytes.subarray(0, this.#length) as Uint8Array<ArrayBuffer>;
  }

  #ascii(value: string): boolean {
    this.varint(value.length);
    this.#reserve(value.length);
    const bytes = this.#bytes;
    let at = this.#length;
    for (let i = 0; i < value.length; i++) {
      const code = value.charCodeAt(i);
      if (code >= 0x80) return false;
      bytes[at++] = code;
    }
    this.#length = at;
    return true;
  }

  #reserve(more: number): void {
    const needed = this.#length + more;
    if (needed <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
    this.#view = null;
  }
}

/** Size of the cache of recent texts. The same ids are decoded repeatedly. */
const TEXT_SLOTS = 8_192;
const LONGEST_SHARED_TEXT = 128;
const LONGEST_CHECKED_TEXT = 32;
const texts: (string | undefined)[] = new Array(TEXT_SLOTS).fill(undefined);

export class Reader {
  readonly #bytes: Uint8Array;
  #at = 0;
  #longestShared = LONGEST_SHARED_TEXT;
  readonly version: number;
  /** The kinds of record that the input may contain, besides those of the federation itself. */
  readonly kinds: readonly RecordKind[];

  constructor(bytes: Uint8Array, version: number, kinds: readonly RecordKind[] = []) {
    this.kinds = kinds;
    this.version = version;
    this.#bytes = bytes;
  }

  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  /** Bytes read so far. */
  get position(): number {
    return this.#at;
  }

  u8(): number {
    const byte = this.#bytes[this.#at];
    if (byte === undefined) throw new DecodeError("ends 1 bytes early");
    this.#at += 1;
    return byte;
  }

  varint(): number {
    let value = 0;
    let scale = 1;
    for (let i = 0; i < 8; i++) {
      const byte = this.u8();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        if (value > Number.MAX_SAFE_INTEGER) throw new DecodeError("integer past 2^53");
        // Reject non-minimal varints, so that each value has exactly one encoding.
        if (byte === 0 && i > 0) throw new DecodeError("integer with trailing zeros");
        return value;
      }
      scale *= 0x80;
    }
    throw new DecodeError("integer of more than 8 bytes");
  }

  f64(): number {
    this.#need(8);
    const value = new DataView(this.#bytes.buffer, this.#bytes.byteOffset + this.#at, 8).getFloat64(0, true);
    this.#at += 8;
    return value;
  }

  raw(length: number): Uint8Array {
    this.#need(length);
    const value = this.#bytes.slice(this.#at, this.#at + length);
    this.#at += length;
    return value;
  }

  advance(length: number): void {
    this.#need(length);
    this.#at += length;
  }

  /** Like `raw`, but without a copy. */
  view(length: number): Uint8Array {
    this.advance(length);
    return this.#bytes.subarray(this.#at - length, this.#at);
  }

  text(length: number): string {
    this.#need(length);
    const start = this.#at;
    this.#at += length;
    if (length > this.#longestShared) return decodeText(this.#bytes.subarray(start, this.#at));
    const slot = hashBytes(this.#bytes, start, length) % TEXT_SLOTS;
    const known = texts[slot];
    if (known !== undefined && isAscii(known, this.#bytes, start, length)) return known;
    const text = interned(asciiText(this.#bytes, start, length) ?? decodeText(this.#bytes.subarray(start, this.#at)));
    texts[slot] = text;
    return text;
  }

  /** Returns the bytes that `read` accepts. Its value is dropped, so its longer texts are not worth sharing. */
  checked(read: (r: Reader) => unknown): Uint8Array {
    const start = this.#at;
    this.#longestShared = LONGEST_CHECKED_TEXT;
    read(this);
    this.#longestShared = LONGEST_SHARED_TEXT;
    return this.since(start);
  }

  /** A hash of the next bytes, up to `length` of them. */
  hashAhead(length: number): number {
    return hashBytes(this.#bytes, this.#at, length);
  }

  /** Peeks at the next byte. Returns 0 at the end of the input. */
  get next(): number {
    return this.#bytes[this.#at] ?? 0;
  }

  /** Consumes the next bytes if they equal `expected`, and returns whether they did. */
  skip(expected: Uint8Array): boolean {
    const { length } = expected;
    if (length > this.remaining) return false;
    const bytes = this.#bytes;
    const at = this.#at;
    for (let i = 0; i < length; i++) if (bytes[at + i] !== expected[i]) return false;
    this.#at += length;
    return true;
  }

  /** Returns the bytes read since offset `start`, without a copy. */
  since(start: number): Uint8Array {
    return this.#bytes.subarray(start, this.#at);
  }

  #need(length: number): void {
    if (length > this.remaining) throw new DecodeError(`ends ${length - this.remaining} bytes early`);
  }
}

/**
 * V8 keeps one copy of each string that was a property key, and frees it with its last user. Equal texts therefore
 * take their memory once in an isolate, without a pool that could leak.
 */
export function interned(text: string): string {
  const keyed: Record<string, boolean> = Object.create(null);
  keyed[text] = true;
  return Object.keys(keyed)[0] as string;
}

function decodeText(bytes: Uint8Array): string {
  try {
    return textDecoder.decode(bytes);
  } catch {
    throw new DecodeError("text that is not UTF-8");
  }
}

/** Returns null unless the bytes are ASCII. For a short text this is faster than a call to the runtime's decoder. */
function asciiText(bytes: Uint8Array, start: number, length: number): string | null {
  const codes = new Array<number>(length);
  for (let i = 0; i < length; i++) {
    const byte = bytes[start + i] as number;
    if (byte >= 0x80) return null;
    codes[i] = byte;
  }
  return String.fromCharCode(...codes);
}

function isAscii(text: string, bytes: Uint8Array, start: number, length: number): boolean {
  if (text.length !== length) return false;
  for (let i = 0; i < length; i++) {
    const byte = bytes[start + i] as number;
    if (byte >= 0x80 || byte !== text.charCodeAt(i)) return false;
  }
  return true;
}

export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** FNV-1a over up to `length` bytes from `start`, with its high half folded in. */
export function hashBytes(bytes: Uint8Array, start: number, length: number): number {
  const end = Math.min(bytes.length, start + length);
  let h = 0x811c9dc5;
  for (let i = start; i < end; i++) h = Math.imul(h ^ (bytes[i] as number), 0x01000193);
  return (h ^ (h >>> 15)) >>> 0;
}
