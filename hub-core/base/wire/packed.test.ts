import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Decoded, DecodeError, decode, encode, list, nullable, struct, text, uint } from "./codec.ts";
import { packedStruct } from "./packed.ts";
import { NEWEST_VERSION } from "./versions.ts";

const fields = { before: uint, urls: list(text(30_000), 4), after: text(64), note: nullable(text(64)) };
const plain = struct(fields);
const packed = packedStruct(fields, ["urls", "note"]);
type Value = Decoded<typeof plain>;
const bytesOf = (value: Value): string => encode(packed, value, NEWEST_VERSION).join();

const short = fc.oneof(fc.string({ unit: "binary", maxLength: 8 }), fc.constantFrom("__proto__", "7", "é"));
const values: fc.Arbitrary<Value> = fc.record({
  before: fc.nat(),
  urls: fc.array(fc.oneof({ weight: 20, arbitrary: short }, fc.constant("long".repeat(5_000))), { maxLength: 4 }),
  after: short,
  note: fc.option(short),
});

test("a packed value reads, spreads, clones and encodes like a plain one", async () => {
  await fc.assert(
    fc.property(values, (value) => {
      const bytes = encode(plain, value, NEWEST_VERSION);
      for (const held of [packed.pack(value), decode(packed, bytes, NEWEST_VERSION) as Value]) {
        expect([held, { ...held }, structuredClone(held)]).toEqual([value, value, value]);
        expect(bytesOf(held)).toBe(bytes.join());
        expect(packed.peek(held, "urls")).toHaveLength(encode(fields.urls, value.urls, NEWEST_VERSION).length);
      }
    }),
  );
});

test("a replaced field leaves none of its former bytes, after a spread too", async () => {
  await fc.assert(
    fc.property(values, values, (value, { urls, after }) => {
      const held = packed.pack(value);
      const expected = bytesOf({ ...value, urls, after });
      for (const changed of [{ ...held, urls, after }, packed.pack(held, { urls, after })]) {
        expect(bytesOf(changed)).toBe(expected);
        expect(packed.equals(held, changed)).toBe(expected === bytesOf(value));
      }
    }),
  );
});

test("a malformed bulky field fails when it is decoded, and not when it is read later", () => {
  expect(decode(packed, Uint8Array.of(0, 1, 1, 0xff, 0, 0), NEWEST_VERSION)).toBeInstanceOf(DecodeError);
});

test("only recently read fields stay decoded", () => {
  const numbered = (n: number): Value =>
    packed.pack({ before: 0, urls: [`${n}`.padEnd(1_000)], after: "", note: null });
  const { urls } = numbered(0);
  expect(numbered(0).urls).toBe(urls);
  for (let n = 1; n < 500; n++) expect(numbered(n).urls).toHaveLength(1);
  expect(numbered(0).urls).not.toBe(urls);
});
