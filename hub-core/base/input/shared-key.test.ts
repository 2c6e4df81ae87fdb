import { expect, test } from "vitest";
import { acceptedKeys, bareKey, signingKey } from "./shared-key.ts";

test("the signing key keeps a trailing line break, as in the first release, but no other padding", () => {
  expect(["k", "k\n", "k\r\n", ' "k" ', "k\n\n"].map((key) => signingKey(key))).toEqual([
    "k",
    "k\n",
    "k\r\n",
    "k",
    "k",
  ]);
  expect(signingKey("k", ["old", "k\n"])).toBe("k\n");
  expect(signingKey("k", ["old", "kk\n"])).toBe("k");
});

test("whatever one side signs with, the other accepts", () => {
  const saved = ["k e\ny", "k e\ny\n", "k e\r\ny\r\n", "“k e\ny”"];
  for (const signer of saved)
    for (const verifier of saved) expect(acceptedKeys(verifier)).toContain(signingKey(signer));
  expect(acceptedKeys("")).toEqual([]);
  expect(acceptedKeys("\n")).toEqual([]);
});

test("a key with an invalid character is used unchanged", () => {
  expect(bareKey("a\u200Bb\n")).toBe("a\u200Bb\n");
});
