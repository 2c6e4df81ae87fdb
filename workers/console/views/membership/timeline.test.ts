import { expect, test } from "vitest";
import { NOT_RECORDED, periodsOf, RAN_BEFORE } from "./timeline.ts";

test.each([
  ["failed", RAN_BEFORE],
  ["left", RAN_BEFORE],
  ["alive", NOT_RECORDED],
])("the time before a hub was first seen as %s is marked '%s'", (state, before) => {
  expect(periodsOf([{ state, since: 80 }], 10, 100)).toEqual([
    { state: before, since: 10, until: 80 },
    { state, since: 80, until: 100 },
  ]);
});

test("a state that began before the span fills it", () => {
  expect(periodsOf([{ state: "failed", since: 5 }], 10, 100)).toEqual([{ state: "failed", since: 5, until: 100 }]);
});
