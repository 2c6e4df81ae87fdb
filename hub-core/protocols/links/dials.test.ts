import { expect, test } from "vitest";
import { Random } from "../../base/random.ts";
import { Dials } from "./dials.ts";

test("LINK-21: a peer whose socket was kept is not dialled, unless it has not greeted within a second", () => {
  const dials = new Dials("b", new Random(1));
  dials.keep(["greets", "is silent"], 0);
  expect(dials.mayRepeat("greets", 999)).toBe(false);
  expect(dials.nextDeadline()).toBe(1_000);
  dials.greeted("greets");
  expect([dials.underWay("greets"), dials.underWay("is silent")]).toEqual([false, true]);
  expect(dials.mayRepeat("is silent", 1_000)).toBe(true);
  expect(dials.lost(1_000)).toEqual([]);
  expect(dials.underWay("is silent")).toBe(false);
  expect(dials.nextDeadline()).toBe(Number.POSITIVE_INFINITY);
});
