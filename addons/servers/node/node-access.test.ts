import { expect, test } from "vitest";
import { byPreference } from "./node-access.ts";

const GLOBAL = { isLinked: true, isServing: true, isGlobal: true, startedAt: 2 };

test.each([
  [
    "a member of the federation to an older global hub without links",
    { isGlobal: false },
    { isLinked: false, startedAt: 1 },
  ],
  ["the older of two global hubs without links", { isLinked: false, startedAt: 1 }, { isLinked: false }],
  ["a serving hub to an unhealthy one", { isGlobal: false }, { isServing: false }],
  ["the global hub to an older hub below it", {}, { isGlobal: false, startedAt: 1 }],
])("commands prefer %s", (_, preferred, other) => {
  expect(byPreference({ ...GLOBAL, ...preferred }, { ...GLOBAL, ...other })).toBeLessThan(0);
});
