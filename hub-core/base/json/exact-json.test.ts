import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { hasExactNumber, parseExactly, plainNumber } from "./exact-json.ts";

const digits = (min: number, max: number) =>
  fc.array(fc.nat(9), { minLength: min, maxLength: max }).map((each) => each.join(""));

/** A number in any spelling that JSON allows (RFC 8259 §6). */
const numberText = fc
  .tuple(
    fc.constantFrom("", "-"),
    fc.oneof(
      fc.constant("0"),
      fc.tuple(fc.integer({ min: 1, max: 9 }), digits(0, 40)).map((parts) => parts.join("")),
    ),
    fc.oneof(
      fc.constant(""),
      digits(1, 25).map((each) => `.${each}`),
    ),
    fc.oneof(
      { weight: 3, arbitrary: fc.constant("") },
      {
        weight: 1,
        arbitrary: fc.tuple(fc.constantFrom("e", "E", "e+", "e-"), digits(1, 3)).map((each) => each.join("")),
      },
    ),
  )
  .map((parts) => parts.join(""));

test("a number in any spelling keeps its digits, wherever it stands", async () => {
  await fc.assert(
    fc.property(numberText, fc.constantFrom("", " ", "\n\t"), (number, space) => {
      for (const text of [`${space}${number}`, `[1,${space}${number}${space}]`, `{"a":${space}${number}${space}}`])
        expect(JSON.stringify(parseExactly(text))).toBe(text.replace(/\s/g, ""));
    }),
    { seed: 1, numRuns: 2_000 },
  );
});

test("numbers that JavaScript prints unchanged stay ordinary numbers", async () => {
  await fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 3 }), (value) => {
      const text = JSON.stringify(value);
      expect(parseExactly(text)).toEqual(JSON.parse(text));
      expect(hasExactNumber(parseExactly(text))).toBe(false);
    }),
    { seed: 1 },
  );
});

test("only numbers are kept as text", () => {
  const value = parseExactly('{"at":"12:30:00 1.50, 2.0","__proto__":[2.50],"n":"1234567890123456789"}') as Record<
    string,
    unknown
  >;
  expect(Object.keys(value)).toEqual(["at", "__proto__", "n"]);
  expect([value.at, value.n]).toEqual(["12:30:00 1.50, 2.0", "1234567890123456789"]);
  expect(hasExactNumber(value)).toBe(true);
  expect(plainNumber(parseExactly("5.0"))).toBe(5);
  expect(plainNumber("5.0")).toBe("5.0");
});

test("plain numbers can be read in a runtime without `JSON.rawJSON`", () => {
  const { isRawJSON } = JSON;
  onTestFinished(() => void Object.assign(JSON, { isRawJSON }));
  Object.assign(JSON, { isRawJSON: undefined });
  expect([5, undefined, {}].map(plainNumber)).toEqual([5, undefined, {}]);
});
