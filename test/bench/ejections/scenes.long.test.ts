import { expect, test } from "vitest";
import { DAY_MS, HARMLESS, type Scene, simulate } from "./scenes.ts";

test("PASSIVE-4: a peer that has learned a shared slowness as usual gets no copy ejected", () => {
  const scene = HARMLESS["all copies take 10 s, 4 times a day"] as Scene;
  expect([simulate(scene, 6, 5 * DAY_MS, 1).ejections, simulate(scene, 30, DAY_MS, 2).ejections]).toEqual([0, 0]);
});
