/** The part of a record that can grow without a new protocol version. */
import { isSame } from "../json/shared-values.ts";
import { bytes, type Codec, encode, type Fields, Reader, type StructOf } from "./codec.ts";
import { stringOf } from "./packed.ts";

const envelope = bytes(1_024);

/** `unknown` holds the fields of later builds, with one character for each byte. */
export type Extension<F> = StructOf<F> & { readonly unknown: string };

/**
 * Encodes the fields in order behind their total length, so a new field must be appended. A field that the writer did not
 * know reads as in `absent`. Such values are left out at the end, so that every build writes the bytes that it has read.
 */
export function extension<F extends Fields>(fields: F, absent: NoInfer<Extension<F>>): Codec<Extension<F>> {
  const entries = Object.entries(fields);
  const content: Codec<Extension<F>> = {
    write: (w, value) => {
      const last = entries.findLastIndex(([name]) => value.unknown !== "" || !isSame(value[name], absent[name]));
      for (const [name, codec] of entries.slice(0, last + 1)) codec.write(w, value[name]);
      w.latin1(value.unknown);
    },
    read: (r) => {
      const value: Record<string, unknown> = { ...absent };
      for (const [name, codec] of entries) if (r.remaining > 0) value[name] = codec.read(r);
      return { ...value, unknown: stringOf(r.view(r.remaining)) } as Extension<F>;
    },
  };
  return {
    write: (w, value) => (value === absent ? w.u8(0) : envelope.write(w, encode(content, value, w.version))),
    read: (r) => {
      if (r.next > 0) return content.read(new Reader(envelope.read(r), r.version));
      r.advance(1);
      return absent;
    },
  };
}
