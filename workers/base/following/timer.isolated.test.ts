import { afterEach, expect, test, vi } from "vitest";
import { Timer } from "./timer.ts";

afterEach(() => void vi.useRealTimers());

test("only the earliest time runs, and not before its fraction of a millisecond has passed", async () => {
  vi.useFakeTimers({ now: 0 });
  const timer = new Timer();
  const runs = [] as number[];
  for (const at of [30, 10.4, 20]) void timer.set(at, 0, () => runs.push(Date.now()));
  await vi.advanceTimersByTimeAsync(50);
  expect(runs).toEqual([11]);
});
