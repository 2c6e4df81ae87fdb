import { expect, test } from "vitest";
import { MAX_RANGES, RangeRequests } from "./range-requests.ts";

test("GOSSIP-22: a range stays pending until its last message is acknowledged", () => {
  const ranges = new RangeRequests();
  ranges.add("a", 5, 9);
  ranges.sent("a", { upTo: 8, next: 8, more: true }, 1);
  expect(ranges.next()).toEqual({ origin: "a", after: 8 });
  ranges.sent("a", { upTo: 9, next: 9, more: false }, 2);
  expect(ranges.next()).toBeUndefined();
  ranges.add("a", 5, 9);
  expect(ranges.next()).toBeUndefined();
  ranges.acknowledged(1);
  expect(ranges.size).toBe(1);
  ranges.acknowledged(2);
  ranges.add("a", 5, 9);
  expect(ranges.next()).toEqual({ origin: "a", after: 5 });
});

test("GOSSIP-22: origins past the limit are left to the next exchange", () => {
  const ranges = new RangeRequests();
  const taken = Array.from({ length: MAX_RANGES + 5 }, (_, i) => ranges.add(`origin-${i}`, 0, 1));
  expect(taken.filter((room) => !room)).toHaveLength(5);
  expect(ranges.size).toBe(MAX_RANGES);
});

test("GOSSIP-22: a request continues at the sender's gap once that is filled, even before the acknowledgement", () => {
  const ranges = new RangeRequests();
  ranges.add("a", 5, 6);
  ranges.sent("a", { upTo: 6, next: 9, more: false }, 1);
  ranges.add("a", 6, 6);
  expect(ranges.next()).toBeUndefined();
  ranges.add("a", 6, 9);
  expect(ranges.next()).toEqual({ origin: "a", after: 6 });
});
