import { expect, test } from "vitest";
import { hasFiniteBody } from "./ending.ts";

test.each<[Record<string, string>, boolean]>([
  [{ "content-type": "audio/mpeg" }, false],
  [{ "content-type": "audio/mpeg", "content-length": "9" }, true],
  [{ "content-type": "text/csv" }, true],
])("a body with %j is expected to end: %s", (headers, expected) => {
  expect(hasFiniteBody("GET", new Response(null, { headers }))).toBe(expected);
});
