import * as fc from "fast-check";
import { expect, test } from "vitest";
import { decodeText } from "./decode-text.ts";

const utf8 = (text: string) => new TextEncoder().encode(text);
const utf16 = (text: string, isBig = false) => {
  const view = new DataView(new ArrayBuffer(text.length * 2));
  for (let i = 0; i < text.length; i++) view.setUint16(i * 2, text.charCodeAt(i), !isBig);
  return new Uint8Array(view.buffer);
};
const latin1 = (text: string) => Uint8Array.from([...text].map((letter) => letter.charCodeAt(0)));
const refusal = (bytes: Uint8Array) => {
  const decoded = decodeText(bytes);
  return decoded.ok ? null : decoded.reason;
};

test("UTF-8, and UTF-16 with a byte order mark, give the same text", () => {
  const text = "place: São Paulo\r\nowner: 東京 🚀\r\n";
  for (const bytes of [
    utf8(text),
    utf8(`\uFEFF${text}`),
    utf8(`\uFEFF\uFEFF${text}`),
    utf16(`\uFEFF${text}`),
    utf16(`\uFEFF${text}`, true),
  ])
    expect(decodeText(bytes)).toEqual({ ok: true, text });
  expect(decodeText(new Uint8Array())).toEqual({ ok: true, text: "" });
});

test.each([
  ["Latin-1", latin1("owner: Andr\xE9\n"), "not valid UTF-8"],
  ["damaged UTF-16", utf16("\uFEFFa\nb").slice(0, -1), "not valid UTF-16"],
  ["UTF-16 without a byte order mark", utf16("a: 1\n"), "UTF-16 without a byte order mark"],
  ["UTF-32", Uint8Array.of(0xff, 0xfe, 0, 0, 0x61, 0, 0, 0), "UTF-32"],
  ["binary data", Uint8Array.of(0x50, 0x4b, 3, 4, 0, 0, 8, 0), "zero bytes"],
])("%s is refused with the cause", (_, bytes, cause) => {
  expect(refusal(bytes)).toContain(cause);
});

test("decoding never introduces a replacement character", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      const decoded = decodeText(bytes);
      if (!decoded.ok) {
        expect(decoded.reason).toMatch(/save it as UTF-8/);
        return;
      }
      const again = [utf8, utf16, (text: string) => utf16(text, true)].map((encode) => encode(decoded.text));
      expect(again.some((each) => String(bytes).endsWith(String(each)))).toBe(true);
    }),
    { seed: 13, numRuns: 1_000 },
  );
});
