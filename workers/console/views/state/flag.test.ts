import { expect, test } from "vitest";
import { flagIn } from "./flag.ts";

test.each([
  [true, true, false],
  [false, false, true],
  ["off", false, "on"],
  ["YES", true, "NO"],
  ["False", false, "True"],
])("the switch of %j is %j, and writes %j", (value, isOn, opposite) => {
  expect(flagIn(value)).toEqual({ isOn, opposite });
});

test("numbers, digits and other texts get no switch", () => {
  expect([1, 0, "1", "0", "", "offline", null, [true]].filter(flagIn)).toEqual([]);
});
