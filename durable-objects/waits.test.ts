import { expect, onTestFinished, test, vi } from "vitest";
import { overloaded } from "../hub-core/base/load/priorities.ts";
import { checkDelay, SenderClocks, timesOf, withDelay } from "./waits.ts";

const call = (sender: string, sentAt: number) => ({
  sender,
  sentAt,
  waits: [{ since: sentAt, deadline: sentAt + 3_000 }],
});

test("LOAD-4: an edge that is far away, or whose clock is behind, does not look like a backlog", () => {
  const clocks = new SenderClocks();
  clocks.arrived(call("near", 100_000), 100_000);
  expect(clocks.arrived(call("behind", 40_000), 100_000)).toEqual({
    delayMs: 0,
    waits: [{ since: 100_000, deadline: 103_000 }],
  });
  expect(clocks.arrived(call("behind", 40_100), 101_000).delayMs).toBe(890);
});

test("LOAD-4: a call whose sender's clock is ahead keeps its full time, and does not make later calls look late", () => {
  const clocks = new SenderClocks();
  expect(clocks.arrived(call("a", 101_500), 100_000).waits).toEqual([{ since: 100_000, deadline: 103_000 }]);
  expect(clocks.arrived(call("a", 100_010), 100_010).delayMs).toBe(0);
});

test.each([
  { cause: "a step of a clock", stepMs: 150_000, queuedMs: 0, nextDelayMs: 0 },
  { cause: "a real backlog", stepMs: 0, queuedMs: 5_000, nextDelayMs: 4_900 },
])("LOAD-4: after a refusal for $cause, the next call is $nextDelayMs ms late", ({ stepMs, queuedMs, nextDelayMs }) => {
  vi.useFakeTimers({ now: 1_000_000 });
  onTestFinished(() => void vi.useRealTimers());
  const clocks = new SenderClocks();
  const refusal = overloaded("hub", "urgent");
  const delayOfCall = () => {
    const times = timesOf([]);
    vi.advanceTimersByTime(queuedMs);
    const arrival = clocks.arrived(times, Date.now() + stepMs);
    expect(checkDelay(times, withDelay(refusal, arrival))).toEqual(refusal);
    return arrival.delayMs;
  };
  clocks.arrived(timesOf([]), Date.now());
  expect(delayOfCall()).toBeGreaterThan(4_000);
  expect(delayOfCall()).toBe(nextDelayMs);
});
