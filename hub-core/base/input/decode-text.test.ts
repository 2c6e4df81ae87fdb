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

test("UTF-8 and UTF-16, with a byte order mark or without, give the same text", () => {
  const text = "place: São Paulo\r\nowner: 東京 🚀\r\n";
  for (const bytes of [
    utf8(text),
    utf8(`\uFEFF${text}`),
    utf8(`\uFEFF\uFEFF${text}`),
    utf16(`\uFEFF${text}`),
    utf16(`\uFEFF${text}`, true),
    utf16(text),
    utf16(text, true),
  ])
    expect(decodeText(bytes)).toEqual({ ok: true, text });
  expect(decodeText(new Uint8Array())).toEqual({ ok: true, text: "" });
});

test("a byte that is not UTF-8 is named with its line and the likely encoding", () => {
  expect(decodeText(latin1("a: 1\nb: 2\nowner: Andr\xE9\n"))).toEqual({
    ok: false,
    reason: "byte 0xE9 in line 3 is not UTF-8 but probably Windows-1252 (“é”): save it as UTF-8",
    line: 3,
  });
  // 0xEF begins the replacement that a decoder would write, too.
  expect(refusal(latin1("na\xEFve"))).toContain("byte 0xEF in line 1");
  expect(refusal(latin1("end\xEF\xBF"))).toContain("byte 0xEF in line 1");
  // Cyrillic in Windows-1251: no single letters between plain ones.
  expect(refusal(latin1("\xCC\xEE\xF1\xEA\xE2\xE0"))).toBe("byte 0xCC in line 1 is not UTF-8: save it as UTF-8");
});

test("UTF-32, damaged UTF-16 and binary data are refused by name", () => {
  expect(refusal(Uint8Array.of(0xff, 0xfe, 0, 0, 0x61, 0, 0, 0))).toContain("UTF-32");
  expect(decodeText(utf16("\uFEFFa\nb").slice(0, -1))).toMatchObject({ ok: false, line: 2 });
  expect(refusal(utf16("\uFEFFa\nb").slice(0, -1))).toContain("UTF-16 and damaged in line 2");
  expect(refusal(utf8("saved\nabc\0"))).toContain("line 2 has a zero byte");
  expect(refusal(new Uint8Array(64))).toContain("line 1 has a zero byte");
  expect(refusal(Uint8Array.of(0x50, 0x4b, 3, 4, 0, 0, 8, 0))).toContain("not text");
});

test("decoding never introduces a replacement character", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      const decoded = decodeText(bytes);
      if (!decoded.ok) {
        expect(decoded.reason).toMatch(/line \d+|UTF-32/);
        return;
      }
      const again = [utf8, utf16, (text: string) => utf16(text, true)].map((encode) => encode(decoded.text));
      expect(again.some((each) => String(bytes).endsWith(String(each)))).toBe(true);
    }),
    { seed: 13, numRuns: 1_000 },
  );
});

test("the position is that of the first byte that is not UTF-8", async () => {
  await fc.assert(
    fc.property(fc.string({ unit: "grapheme", maxLength: 20 }), fc.integer({ min: 0x80, max: 0xbf }), (text, byte) => {
      const before = utf8(`\n${text.replaceAll("\0", "")}`);
      const decoded = decodeText(Uint8Array.of(...before, byte, 0x20));
      const line = `\n${text}`.split("\n").length;
      expect(decoded).toMatchObject({ ok: false, line });
      expect(refusal(Uint8Array.of(...before, byte, 0x20))).toContain(
        `byte 0x${byte.toString(16).toUpperCase()} in line ${line} `,
      );
    }),
    { seed: 13, numRuns: 200 },
  );
});
