/** Returns the longest start of `text` that has at most this many bytes in UTF-8. */
export function cutToBytes(text: string, bytes: number): string {
  // A UTF-16 code unit takes at most three bytes.
  if (text.length * 3 <= bytes) return text;
  return text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(bytes)).read);
}
