import * as fc from "fast-check";
import { expect, test } from "vitest";
import { covers, coversKey, coversKeysUnder } from "./namespaces.ts";

test("a namespace limit matches exact names and prefixes that end in *", () => {
  const limit = ["payments", "web-*"];
  expect(["payments", "web-", "web-shop"].every((name) => covers(limit, name))).toBe(true);
  expect(["payments2", "pay", "web", ""].some((name) => covers(limit, name))).toBe(false);
  expect([covers(null, "any"), covers([], "any"), covers(["*"], "any")]).toEqual([true, false, true]);
});

test("a key's first segment is its namespace; a prefix is covered when every key under it is", async () => {
  const limit = ["payments", "web-*"];
  for (const prefix of ["payments/", "payments/a", "web-", "web-1", "web-1/x"])
    expect(coversKeysUnder(limit, prefix), prefix).toBe(true);
  for (const prefix of ["", "pay", "payments", "web", "other/"])
    expect(coversKeysUnder(limit, prefix), prefix).toBe(false);
  const word = fc.string({ unit: fc.constantFrom("a", "b", "/"), maxLength: 4 });
  const name = fc.constantFrom("a", "ab", "b", "a*", "b*", "ab*");
  await fc.assert(
    fc.property(fc.array(name), word, word, (names, prefix, rest) => {
      if (coversKeysUnder(names, prefix)) expect(coversKey(names, prefix + rest)).toBe(true);
    }),
  );
});
