/** Decodes text in UTF-8, or in UTF-16 with a byte order mark. Invalid bytes are refused, never replaced with U+FFFD. */

export type DecodedText =
  { readonly ok: true; readonly text: string } | { readonly ok: false; readonly reason: string };

const STRICT = { fatal: true, ignoreBOM: true };
/** Every request body needs this decoder, and creating one takes longer than decoding a small body. */
const UTF8 = new TextDecoder("utf-8", STRICT);

/** Decodes text and strips its byte order mark. `reason` is worded to follow a file name. */
export function decodeText(bytes: Uint8Array): DecodedText {
  const marked = markedEncoding(bytes);
  let text: string;
  try {
    text = (marked ? new TextDecoder(marked, STRICT) : UTF8).decode(bytes);
  } catch {
    return { ok: false, reason: `the text is not valid ${marked ? "UTF-16" : "UTF-8"}: save it as UTF-8` };
  }
  // Such bytes are valid UTF-8, but they do not mean the characters that they give.
  if (text.includes("\0"))
    return {
      ok: false,
      reason: "the text has zero bytes, like UTF-32 or UTF-16 without a byte order mark: save it as UTF-8",
    };
  // A file that was converted twice can start with two byte order marks.
  return { ok: true, text: text.replace(/^\uFEFF+/, "") };
}

function markedEncoding(bytes: Uint8Array): string | null {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return "utf-16le";
  return bytes[0] === 0xfe && bytes[1] === 0xff ? "utf-16be" : null;
}
