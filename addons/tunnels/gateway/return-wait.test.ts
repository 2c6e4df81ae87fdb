import { expect, test } from "vitest";
import { ReturnWait } from "./return-wait.ts";

test("a restarted machine outwaits an agent's longest back-off once, also if its clock is set back", () => {
  const wait = new ReturnWait();
  const lengths = [100_000, 102_000, 106_000, 0].map((now) => wait.lengthAt(now, true));
  expect(lengths).toEqual([6_000, 4_000, 1_000, 1_000]);
});

test("on Cloudflare, requests wait only for one dial", () => {
  expect(new ReturnWait().lengthAt(100_000, false)).toBe(1_000);
});
