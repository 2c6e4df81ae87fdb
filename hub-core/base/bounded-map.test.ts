import { expect, test } from "vitest";
import { BoundedMap } from "./bounded-map.ts";

const full = (): BoundedMap<string, number> => new BoundedMap<string, number>(3).set("a", 1).set("b", 2).set("c", 3);

test("a new key evicts the oldest, even if that was set again", () => {
  expect(Object.fromEntries(full().set("a", 9).set("d", 4))).toEqual({ b: 2, c: 3, d: 4 });
});

test("a renewed key evicts nothing, and is evicted last", () => {
  const map = full();
  map.renew("a", 9);
  expect([...map.keys()]).toEqual(["b", "c", "a"]);
  map.trim(1);
  expect(Object.fromEntries(map)).toEqual({ a: 9 });
});

test("getOrInsert and getOrInsertComputed keep the limit, and leave an existing key as it is", () => {
  const map = full();
  const got = [map.getOrInsert("c", 9), map.getOrInsert("d", 4), map.getOrInsertComputed("e", () => 5)];
  expect(got).toEqual([3, 4, 5]);
  expect(Object.fromEntries(map)).toEqual({ c: 3, d: 4, e: 5 });
});
