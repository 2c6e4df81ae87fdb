/**
 * Codec combinators. One schema defines the type, the encoder, the decoder and the validation. Decoding arbitrary bytes
 * yields a value within the schema's size limits, or a `DecodeError`. The format is little-endian, with LEB128 varints
 * and UTF-8 text.
 */
import { DecodeError, Reader, Writer } from "./bytes.ts";
import type { RecordKind } from "./record-kind.ts";

export { DecodeError, Reader, Writer };

export interface Codec<T> {
  write(writer: Writer, value: T): void;
  read(reader: Reader): T;
}

export type Decoded<C> = C extends Codec<infer T> ? T : never;

export function encode<T>(codec: Codec<T>, value: T, version: number): Uint8Array<ArrayBuffer> {
  const writer = Writer.borrow(version);
  codec.write(writer, value);
  const bytes = writer.finish();
  writer.giveBack();
  return bytes;
}

/** Whole-input decode: bytes left over are an error too. */
export function decode<T>(
  codec: Codec<T>,
  bytes: Uint8Array,
  version: number,
  kinds?: readonly RecordKind[],
): T | DecodeError {
  const reader = new Reader(bytes, version, kinds);
  try {
    const value = codec.read(reader);
    return reader.remaining === 0 ? value : new DecodeError(`${reader.remaining} bytes left over`);
  } catch (error) {
    if (error instanceof DecodeError) return error;
    throw error;
  }
}

// ── Scalars ──────────────────────────────────────────────────────────────────────────────────────────────────────────

/** An integer from 0 to 2⁵³−1. */
export const uint: Codec<number> = {
  write: (w, value) => w.varint(Math.min(Number.MAX_SAFE_INTEGER, Math.max(0, Math.round(value)))),
  read: (r) => r.varint(),
};

/** An integer within ±2⁵². Zigzag encoding keeps small negative numbers short. */
export const int: Codec<number> = {
  write: (w, value) => {
    const whole = Math.round(value);
    w.varint(whole < 0 ? -2 * whole - 1 : 2 * whole);
  },
  read: (r) => {
    const zigzag = r.varint();
    return zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2;
  },
};

export const bool: Codec<boolean> = {
  write: (w, value) => w.u8(value ? 1 : 0),
  read: (r) => {
    const byte = r.u8();
    if (byte > 1) throw new DecodeError(`a boolean of ${byte}`);
    return byte === 1;
  },
};

/** A finite double-precision number. */
export const f64: Codec<number> = {
  write: (w, value) => w.f64(value),
  read: (r) => finite(r.f64()),
};

/** A fixed-point number with a precision of 1/`steps`, within ±2⁵²/`steps`. */
export function scaled(steps: number): Codec<number> {
  return {
    write: (w, value) => int.write(w, value * steps),
    read: (r) => int.read(r) / steps,
  };
}

/** Rounds a number to the precision of `scaled(steps)`. */
export function inSteps(value: number, steps: number): number {
  return Math.round(value * steps) / steps;
}

export function text(maxBytes: number): Codec<string> {
  return {
    write: (w, value) => w.text(value, maxBytes),
    read: (r) => r.text(boundedLength(r, maxBytes)),
  };
}

export function bytes(maxBytes: number): Codec<Uint8Array> {
  return {
    write: (w, value) => {
      if (value.length > maxBytes) throw new RangeError(`${value.length} bytes, limit ${maxBytes}`);
      w.varint(value.length);
      w.raw(value);
    },
    read: (r) => r.raw(boundedLength(r, maxBytes)),
  };
}

/** Like `bytes`, but the decoded value is a view of the input and keeps all of it alive. */
export function bytesInPlace(maxBytes: number): Codec<Uint8Array> {
  return { ...bytes(maxBytes), read: (r) => r.view(boundedLength(r, maxBytes)) };
}

/** An enumeration, encoded by index. The order of `values` is therefore part of the protocol. */
export function oneOf<const T extends string>(values: readonly T[]): Codec<T> {
  const indexOf = new Map(values.map((value, index) => [value, index]));
  return {
    write: (w, value) => w.u8(indexOf.get(value) as number),
    read: (r) => {
      const value = values[r.u8()];
      if (value === undefined) throw new DecodeError("unknown enumeration value");
      return value;
    },
  };
}

// ── Composites ───────────────────────────────────────────────────────────────────────────────────────────────────────

export function nullable<T>(codec: Codec<T>): Codec<T | null> {
  return {
    write: (w, value) => {
      w.u8(value === null ? 0 : 1);
      if (value !== null) codec.write(w, value);
    },
    read: (r) => (bool.read(r) ? codec.read(r) : null),
  };
}

const NO_ITEMS: readonly never[] = [];

export function list<T>(codec: Codec<T>, maxItems: number): Codec<readonly T[]> {
  return {
    write: (w, items) => {
      if (items.length > maxItems) throw new RangeError(`list of ${items.length}, limit ${maxItems}`);
      w.varint(items.length);
      for (let i = 0; i < items.length; i++) codec.write(w, items[i] as T);
    },
    read: (r) => {
      const length = boundedLength(r, maxItems);
      if (length === 0) return NO_ITEMS;
      // Preallocate, because a growing array reserves 16 spare slots. Each item takes at least one byte, so the
      // remaining input bounds the allocation.
      const items = new Array<T>(Math.min(length, r.remaining));
      for (let i = 0; i < length; i++) items[i] = codec.read(r);
      return items;
    },
  };
}

export type Fields = Readonly<Record<string, Codec<unknown>>>;
export type StructOf<F> = { readonly [K in keyof F]: Decoded<F[K]> };

/**
 * V8 switches an object to dictionary mode after about a dozen computed property additions, which is slow and triples
 * its memory. Copies of a template from `JSON.parse` stay in fast mode.
 */
export function blankOf(names: readonly string[]): object {
  return JSON.parse(JSON.stringify(Object.fromEntries(names.map((name) => [name, null])))) as object;
}

export function struct<F extends Fields>(fields: F): Codec<StructOf<F>> {
  const names = Object.keys(fields);
  const codecs = Object.values(fields);
  const blank = blankOf(names);
  // A new isolate interprets these loops, and an iterator would then allocate an object for each field.
  return {
    write: (w, value) => {
      for (let i = 0; i < names.length; i++)
        (codecs[i] as Codec<unknown>).write(w, (value as Record<string, unknown>)[names[i] as string]);
    },
    read: (r) => {
      const value: Record<string, unknown> = { ...blank };
      for (let i = 0; i < names.length; i++) value[names[i] as string] = (codecs[i] as Codec<unknown>).read(r);
      return value as StructOf<F>;
    },
  };
}

/**
 * A field added in protocol `version`. Older versions omit it, and it then decodes as `absent`. When no peer speaks those
 * any more, the call moves into `migrations`.
 */
export function since<T>(version: number, codec: Codec<T>, absent: T): Codec<T> {
  return {
    write: (w, value) => {
      if (w.version >= version) codec.write(w, value);
    },
    read: (r) => (r.version >= version ? codec.read(r) : absent),
  };
}

/** Tags are part of the protocol and are never reused. */
export interface Variant<F> {
  readonly tag: number;
  readonly fields: F;
  /** Replaces the plain struct of `kind` and the fields. */
  readonly layout?: Codec<unknown>;
}

export function variant<F extends Fields>(tag: number, fields: F): Variant<F> {
  return { tag, fields };
}

type UnionOf<V> = {
  [K in keyof V]: V[K] extends Variant<infer F> ? { readonly kind: K } & StructOf<F> : never;
}[keyof V];

/** A field that takes no bytes, because a union's tag or a layout implies its value. */
export function constant<const T>(value: T): Codec<T> {
  return { write: () => undefined, read: () => value };
}

/** A discriminated union on `kind`. */
export function union<V extends Readonly<Record<string, Variant<Fields>>>>(variants: V): Codec<UnionOf<V>> {
  const byKind = new Map<string, { readonly tag: number; readonly body: Codec<unknown> }>();
  const byTag = new Map<number, Codec<unknown>>();
  for (const [kind, { tag, fields, layout }] of Object.entries(variants)) {
    if (byTag.has(tag)) throw new Error(`tag ${tag} is used twice`);
    const body: Codec<unknown> = layout ?? struct({ kind: constant(kind), ...fields });
    byKind.set(kind, { tag, body });
    byTag.set(tag, body);
  }
  return {
    write: (w, value) => {
      const found = byKind.get((value as { kind: string }).kind);
      if (!found) throw new RangeError(`no variant named ${(value as { kind: string }).kind}`);
      w.u8(found.tag);
      found.body.write(w, value);
    },
    read: (r) => {
      const tag = r.u8();
      const body = byTag.get(tag);
      if (!body) throw new DecodeError(`unknown tag ${tag}`);
      return body.read(r) as UnionOf<V>;
    },
  };
}

function boundedLength(r: Reader, max: number): number {
  const length = r.varint();
  if (length > max) throw new DecodeError(`length ${length}, limit ${max}`);
  return length;
}

function finite(value: number): number {
  if (!Number.isFinite(value)) throw new DecodeError("a number that is not finite");
  return value;
}
