/** Deduplicates byte-identical parts of records. */
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { SharedTexts, SharingReader, type SharingWriter } from "./shared-texts.ts";

/** Index 0 means "not shared": the value follows inline. */
const WRITTEN_OUT = 0;
/** Longer parts are rarely identical, so they are not shared. */
const LONGEST_SHARED_BYTES = 256;

export class SharedParts {
  /** Parts are interned as strings with one character per byte. */
  readonly #parts = new SharedTexts();

  write(writer: SharingWriter, writePart: (writer: SharingWriter) => void): void {
    const start = writer.length;
    writePart(writer);
    const bytes = writer.finish(start);
    writer.cut(start);
    const isShared = bytes.length <= LONGEST_SHARED_BYTES;
    const number = isShared ? this.#parts.numberOf(String.fromCharCode(...bytes)) : undefined;
    writer.varint(number === undefined ? WRITTEN_OUT : number + 1);
    if (number === undefined) writer.raw(bytes);
  }

  /** Returns a reader positioned at the part's bytes. */
  read(reader: SharingReader, texts: SharedTexts): SharingReader {
    const number = reader.varint();
    if (number === WRITTEN_OUT) return reader;
    const part = this.#parts.at(number - 1);
    const bytes = Uint8Array.from({ length: part.length }, (_, i) => part.charCodeAt(i));
    return new SharingReader(texts, bytes, NEWEST_VERSION);
  }
}
