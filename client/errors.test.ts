import { expect, test } from "vitest";
import { reasonOf } from "./errors.ts";

test.each([
  ["ECONNREFUSED", "ECONNREFUSED"],
  [undefined, "Response does not match the HTTP/1.1 protocol"],
])("a failed fetch whose cause has the code %s is reported as %s", (code, reason) => {
  const cause = Object.assign(new Error("Response does not match the HTTP/1.1 protocol"), { code });
  expect(reasonOf(new TypeError("fetch failed", { cause }))).toBe(reason);
});
