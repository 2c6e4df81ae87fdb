import { expect, onTestFinished, test, vi } from "vitest";
import { RefusalPace } from "./refusal-pace.ts";

test("a burst of refusals is sent at once, and a flood in order within about a second, with few timers", () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const pace = new RefusalPace((send) => send());
  const sent: number[] = [];
  const all = Array.from({ length: 10_000 }, (_, n) => n);
  for (const n of all) pace.add(() => sent.push(n), Date.now());
  expect(sent.length).toBeCloseTo(1_250, -1);
  expect(vi.getTimerCount()).toBeLessThanOrEqual(100);
  vi.advanceTimersByTime(500);
  expect(sent.length).toBeCloseTo(3_750, -3);
  vi.advanceTimersByTime(511);
  expect(sent).toEqual(all);
});
