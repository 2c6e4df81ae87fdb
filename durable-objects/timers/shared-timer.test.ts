import { expect, onTestFinished, test, vi } from "vitest";
import { SharedTimer } from "./shared-timer.ts";

test("calls share one timer, which is not set while they run or after the last one is cancelled", async () => {
  vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const { after } = new SharedTimer();
  const seen: string[] = [];
  const cancels = [30, 10, 20, 99].map((ms) => after(ms, () => seen.push(`${ms}: ${vi.getTimerCount()} timers`)));
  expect(vi.getTimerCount()).toBe(1);
  cancels[2]?.();
  await vi.advanceTimersByTimeAsync(50);
  expect(seen).toEqual(["10: 0 timers", "30: 0 timers"]);
  cancels[3]?.();
  expect(vi.getTimerCount()).toBe(0);
});
