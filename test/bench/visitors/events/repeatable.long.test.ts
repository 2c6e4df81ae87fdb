import { expect, test } from "vitest";
import { measured } from "../../bill/rows.ts";
import type { Result } from "./figures.ts";
import type { Run } from "./list.ts";

test("a simulated run has the same figures in a new process and after another run", async () => {
  const run: Run = { event: "hangs", setting: "quiet", seed: 1, seconds: 30 };
  const runs = [run, { ...run, seed: 2 }, run];
  const [first, other, again] = await measured<Result>("visitors/events/simulated.ts", runs, () => undefined, 1);
  expect(again).toEqual(first);
  expect(other?.steps).not.toEqual(first?.steps);
});
