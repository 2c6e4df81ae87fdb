import * as fc from "fast-check";
import { expect, test } from "vitest";
import { describedValue, parseValue } from "./key-value.ts";

const sent = (typed: string): string => JSON.stringify(parseValue(typed));

test.each([
  "4e91234",
  "2.10",
  "1.0",
  "007",
  "1e3",
  "-0",
  "+1",
  " 5",
  "5\n",
  "NaN",
  "Infinity",
  "0x1f",
  "1_000",
  "1,5",
  ".5",
  "True",
  "",
  "hello",
  "2026-01-01",
  '"unclosed',
  '"one" and "two"',
])("%j is text", (typed) => {
  expect(parseValue(typed)).toBe(typed);
});

test.each([
  ["100", "100"],
  ["-1.5", "-1.5"],
  ["0", "0"],
  ["0.25", "0.25"],
  ["1234567890123456789", "1234567890123456789"],
  ["3.14159265358979323846", "3.14159265358979323846"],
  ["true", "true"],
  ["null", "null"],
  ['"quoted"', '"quoted"'],
  ['{"a":1}', '{"a":1}'],
  [' { "id": 1234567890123456789, "price": 2.10 }\n', '{"id":1234567890123456789,"price":2.10}'],
  ["[1,2]", "[1,2]"],
  ['{"a:b":"c:d"}', '{"a:b":"c:d"}'],
])("%j is JSON, with its digits", (typed, json) => {
  expect(sent(typed)).toBe(json);
});

test("an invalid object or list is rejected with its position and a hint", () => {
  expect(() => parseValue('{"a":1,}')).toThrow(/is not valid JSON: .*column 8.*--as-text/);
  expect(() => parseValue("[1,x]")).toThrow("[1,x] is not valid JSON: Unexpected token 'x'. --as-text");
  for (const broken of ['{"a":', "[1,", "[urgent] call"]) expect(() => parseValue(broken)).toThrow("is not valid JSON");
  expect(() => parseValue('{"a":1,"a":2}')).toThrow("there twice in one object");
});

test("a flag decides where the value alone does not", () => {
  expect(parseValue("100", { asText: true })).toBe("100");
  expect(parseValue("{broken", { asText: true })).toBe("{broken");
  expect(JSON.stringify(parseValue("2.10", { asJson: true }))).toBe("2.10");
  expect(() => parseValue("4e91234x", { asJson: true })).toThrow("4e91234x is not valid JSON");
  expect(() => parseValue("1", { asJson: true, asText: true })).toThrow("exclude each other");
});

test("what was stored is described so that a text is not taken for a number", () => {
  expect(["2.10", "100", '{"a":1}'].map((typed) => describedValue(parseValue(typed)))).toEqual([
    'the text "2.10"',
    "100",
    '{"a":1}',
  ]);
  expect(describedValue("x".repeat(100))).toHaveLength('the text "'.length + 60);
});

test("any number that is typed comes out with the same characters, as a number or as text", async () => {
  const digits = fc.string({ unit: fc.constantFrom(..."0123456789.eE+-"), minLength: 1, maxLength: 30 });
  await fc.assert(
    fc.property(digits, (typed) => {
      const value = parseValue(typed);
      expect(typeof value === "string" ? value : JSON.stringify(value)).toBe(typed);
    }),
    { seed: 1, numRuns: 2_000 },
  );
});
