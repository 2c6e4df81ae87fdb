import { expect, test } from "vitest";
import { counted } from "./plural.ts";

test("only a count of 1 takes the singular", () => {
  expect([0, 1, 1.5, 2].map((count) => counted(count, "hub"))).toEqual(["0 hubs", "1 hub", "1.5 hubs", "2 hubs"]);
  expect([1, 2].map((count) => counted(count, "process", "processes"))).toEqual(["1 process", "2 processes"]);
});
