import { expect, test } from "vitest";
import { parsePosition } from "./position.ts";

test.each([
  [["state"], "7", { state: 7, catalog: null }],
  [["hubs"], "0", { state: null, catalog: { hubId: null, version: 0 } }],
  [["hubs", "clusters"], "42@local-nyc", { state: null, catalog: { hubId: "local-nyc", version: 42 } }],
  [["clusters", "state"], "7,42@a@b", { state: 7, catalog: { hubId: "a@b", version: 42 } }],
  [["state", "clusters"], ",0", { state: null, catalog: { hubId: null, version: 0 } }],
  [["state", "clusters"], "42", { state: null, catalog: { hubId: null, version: 42 } }],
  [["state", "clusters"], "0", { state: 0, catalog: { hubId: null, version: 0 } }],
] as const)("for kinds %j, the id %s is valid", (kinds, text, position) => {
  expect(parsePosition(text, kinds)).toEqual(position);
});

test.each([
  [["state"], "7,8"],
  [["state"], "7@hub"],
  [["hubs"], "42@"],
  [["hubs"], "-1"],
  [["hubs", "state"], "42@hub"],
] as const)("for kinds %j, the id %s is invalid", (kinds, text) => {
  expect(parsePosition(text, kinds)).toBe(null);
});
