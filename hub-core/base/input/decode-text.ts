/**
 * Decodes text files in UTF-8, or in the UTF-16 that Windows tools write. Invalid bytes are reported, never replaced
 * with U+FFFD.
 */

export type DecodedText =
  { readonly ok: true; readonly text: string } | { readonly ok: false; readonly reason: string; readonly line: number };

type Utf16 = "utf-16le" | "utf-16be";

/** The UTF-8 encoding of U+FFFD, which a lenient decoder substitutes for an invalid byte. */
const REPLACEMENT: readonly number[] = [0xef, 0xbf, 0xbd];
const LINE_FEED = 0x0a;
const STRICT = { fatal: true, ignoreBOM: false };
/** Every request body needs this decoder, and creating one takes longer than decoding a small body. */
const UTF8 = new TextDecoder("utf-8", STRICT);

/**
 * Decodes text and strips its byte order mark. `reason` is worded to follow a file name: "notes.yaml: byte 0xE9 in line
 * 3 is not UTF-8 …".
 */
export function decodeText(bytes: Uint8Array): DecodedText {
  if (startsWith(bytes, [0xff, 0xfe, 0, 0]) || startsWith(bytes, [0, 0, 0xfe, 0xff]))
    return { ok: false, reason: "the text is UTF-32: save it as UTF-8", line: 1 };
  if (startsWith(bytes, [0xff, 0xfe])) return utf16(bytes, "utf-16le");
  if (startsWith(bytes, [0xfe, 0xff])) return utf16(bytes, "utf-16be");
  // A zero byte suggests UTF-16, where every line feed has one. UTF-8 text contains none.
  const zero = bytes.indexOf(0);
  if (zero >= 0) return withoutMark(bytes, zero);
  const text = decoded(bytes, "utf-8");
  return text === null ? notUtf8(bytes) : { ok: true, text };
}

function startsWith(bytes: Uint8Array, start: readonly number[]): boolean {
  return start.every((byte, i) => bytes[i] === byte);
}

/** Returns null if the bytes are not valid in that encoding. */
function decoded(bytes: Uint8Array, encoding: "utf-8" | Utf16): string | null {
  try {
    const decoder = encoding === "utf-8" ? UTF8 : new TextDecoder(encoding, STRICT);
    // A file that was converted twice can start with two byte order marks.
    return decoder.decode(bytes).replace(/^\uFEFF+/, "");
  } catch (error) {
    if (error instanceof TypeError) return null;
    throw error;
  }
}

function utf16(bytes: Uint8Array, encoding: Utf16): DecodedText {
  const text = decoded(bytes, encoding);
  if (text !== null) return { ok: true, text };
  const before = new TextDecoder(encoding).decode(bytes).split("\uFFFD", 1)[0] ?? "";
  const line = before.split("\n").length;
  return { ok: false, reason: `the text is UTF-16 and damaged in line ${line}: save it as UTF-8`, line };
}

/**
 * Decodes UTF-16 without a byte order mark. ASCII characters have their zero byte second in little-endian, and first in
 * big-endian.
 */
function withoutMark(bytes: Uint8Array, zero: number): DecodedText {
  const zeros = [0, 0];
  bytes.forEach((byte, i) => {
    if (byte === 0) zeros[i % 2] = (zeros[i % 2] ?? 0) + 1;
  });
  const [first = 0, second = 0] = zeros;
  // Do not mistake UTF-8 with a few stray zero bytes (after a crash, say) for UTF-16. It would decode as CJK
  // characters.
  const isUtf16 = (first + second) * 4 >= bytes.length || decoded(bytes, "utf-8") === null;
  const text = isUtf16 ? decoded(bytes, second > first ? "utf-16le" : "utf-16be") : null;
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they tell binary data from text.
  if (text !== null && !/[\0-\x08\x0e-\x1a\x1c-\x1f]/.test(text)) return { ok: true, text };
  const line = lineOf(bytes, zero);
  return { ok: false, reason: `line ${line} has a zero byte, so this is not text: save it as UTF-8`, line };
}

function notUtf8(bytes: Uint8Array): DecodedText {
  const offset = firstUnreadable(bytes);
  const line = lineOf(bytes, offset);
  const byte = bytes[offset] ?? 0;
  const name = `byte 0x${byte.toString(16).toUpperCase().padStart(2, "0")} in line ${line}`;
  return { ok: false, reason: `${name} is not UTF-8${likely(bytes, offset)}: save it as UTF-8`, line };
}

/**
 * Finds the first invalid byte by decoding leniently, encoding again and comparing. The input can share up to two bytes
 * with the replacement character, so the offset is corrected for that.
 */
function firstUnreadable(bytes: Uint8Array): number {
  const again = new TextEncoder().encode(new TextDecoder("utf-8", { fatal: false, ignoreBOM: true }).decode(bytes));
  const difference = again.findIndex((byte, i) => byte !== bytes[i]);
  return difference - REPLACEMENT.indexOf(again[difference] ?? 0);
}

function lineOf(bytes: Uint8Array, offset: number): number {
  return bytes.subarray(0, offset).reduce((line, byte) => (byte === LINE_FEED ? line + 1 : line), 1);
}

/** Returns a hint if the invalid byte stands alone between ASCII bytes, which is typical of Windows-1252. */
function likely(bytes: Uint8Array, offset: number): string {
  const isAlone = (bytes[offset - 1] ?? 0) < 0x80 && (bytes[offset + 1] ?? 0) < 0x80;
  const letter = new TextDecoder("windows-1252").decode(bytes.subarray(offset, offset + 1));
  return isAlone && /\p{L}|\p{P}|\p{S}/u.test(letter) ? ` but probably Windows-1252 (“${letter}”)` : "";
}
