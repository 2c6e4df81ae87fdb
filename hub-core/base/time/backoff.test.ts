import { expect, test } from "vitest";
import { delayOf, withJitter } from "./backoff.ts";

test("the delay doubles up to its limit, and stays there after any number of failures", () => {
  const delays = [0, 1, 2, 3, 1_000_000].map((waits) => delayOf({ firstMs: 200, longestMs: 1_000 }, waits));
  expect(delays).toEqual([200, 400, 800, 1_000, 1_000]);
});

test("jitter shortens a delay by at most half", () => {
  expect([0, 0.5, 1].map((chance) => withJitter(400, chance))).toEqual([200, 300, 400]);
});
