import { expect, test } from "vitest";
import { Beat } from "./beat.ts";

test("REST-1: work that is due between two beats waits for the next beat", () => {
  const beat = new Beat(9_000);
  expect([0, 1, 8_999, 9_000, 9_001].map((at) => beat.from(at))).toEqual([0, 9_000, 9_000, 9_000, 18_000]);
  expect(beat.from(Number.POSITIVE_INFINITY)).toBe(Number.POSITIVE_INFINITY);
});

test("REST-1: work that may run early moves to the previous beat, unless that has passed", () => {
  const beat = new Beat(9_000);
  expect([9_000, 17_999, 18_000].map((at) => beat.upTo(at, 5_000))).toEqual([9_000, 9_000, 18_000]);
  expect(beat.upTo(17_000, 9_000)).toBe(17_000);
  expect(new Beat(0).upTo(1_234.5, 0)).toBe(1_234.5);
});

test("without a beat nothing waits", () => {
  expect(new Beat(0).from(1_234.5)).toBe(1_234.5);
});
