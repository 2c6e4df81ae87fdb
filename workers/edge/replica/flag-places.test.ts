import { expect, test } from "vitest";
import { MAX_FLAGS } from "./flag-places.ts";
import { HeldFlags } from "./held-flags.ts";

const keysIn = (folder: string, length: number) => Array.from({ length }, (_, i) => `${folder}/${i}`);

/** Reads each group of keys in turn, and returns how many of each have a place. */
function placesAfter(...groups: [keys: string[], reads: number][]): number[] {
  const flags = new HeldFlags();
  for (const [keys, reads] of groups)
    for (const key of keys) for (let i = 0; i < reads; i++) flags.noteRead(key, 1_000);
  return groups.map(([keys]) => keys.filter((key) => flags.hasPlace(key)).length);
}

test("ROUTE-101: names that are read once take only the free places, even beside a large folder", () => {
  expect(placesAfter([keysIn("shop/flags", 100), 2], [keysIn("shop/tenants", 200), 1])).toEqual([100, MAX_FLAGS - 100]);
});

test("ROUTE-101: flags that come into use take the places of names that were read once", () => {
  expect(placesAfter([keysIn("shop/tenants", 200), 1], [keysIn("shop/flags", 120), 10])).toEqual([8, 120]);
});

test("ROUTE-101: a flag for each user does not keep out a flag that is read as often", () => {
  expect(placesAfter([keysIn("shop/users", 500), 3], [keysIn("blog/flags", 10), 3])).toEqual([MAX_FLAGS - 10, 10]);
});
