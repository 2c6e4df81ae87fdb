/** String interning for packed records. A repeated string, such as a region or version, takes two bytes per record. */
import { Reader, Writer } from "../../base/wire/codec.ts";

/**
 * A length of 1 means that an index into the string table follows. One-character strings are therefore always interned.
 */
const SHARED = 1;
/** Size of the string table. Once it is full, new strings are written inline. */
const MAX_SHARED = 16_384;
/** Longer fields rarely repeat, so they are interned only if they contain `SELF`. */
const LONGEST_SHARED_BYTES = 256;
/** Placeholder for the cluster's own id, which most of its URLs contain. NUL cannot occur in a URL. */
export const SELF = "\0";

export class SharedTexts {
  readonly #texts: string[] = [];
  readonly #numberOf = new Map<string, number>();

  /** Interns `text` and returns its index, or undefined if the table is full. */
  numberOf(text: string): number | undefined {
    const known = this.#numberOf.get(text);
    if (known !== undefined) return known;
    if (this.#texts.length >= MAX_SHARED && text.length > 1) return undefined;
    this.#numberOf.set(text, this.#texts.length);
    return this.#texts.push(text) - 1;
  }

  at(number: number): string {
    return this.#texts[number] as string;
  }
}

export class SharingWriter extends Writer {
  readonly #shared: SharedTexts;

  constructor(shared: SharedTexts, version: number) {
    super(version);
    this.#shared = shared;
  }

  override text(value: string, maxBytes: number): void {
    const isShared = value.length === 1 || maxBytes <= LONGEST_SHARED_BYTES || value.includes(SELF);
    const number = isShared && value !== "" ? this.#shared.numberOf(value) : undefined;
    if (number === undefined) return super.text(value, maxBytes);
    this.varint(SHARED);
    this.varint(number);
  }
}

export class SharingReader extends Reader {
  readonly #shared: SharedTexts;

  constructor(shared: SharedTexts, bytes: Uint8Array, version: number) {
    super(bytes, version);
    this.#shared = shared;
  }

  /** Reads a string that was written without interning. */
  writtenOut(): string {
    return super.text(this.varint());
  }

  override text(length: number): string {
    return length === SHARED ? this.#shared.at(this.varint()) : super.text(length);
  }
}
