import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { MAX_WAIT_MS, Turns } from "./turns.ts";

const turns = new Turns(1);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Starts work that the test can finish on demand. */
function begin() {
  const { promise, resolve: end } = Promise.withResolvers<void>();
  const work = { hasBegun: false, end, done: Promise.resolve<unknown>(null) };
  work.done = turns.run(() => {
    work.hasBegun = true;
    return promise;
  });
  return work;
}

test("the next computation waits while the current one runs", async () => {
  const first = begin();
  const second = begin();
  await vi.advanceTimersByTimeAsync(20_000);
  expect([first.hasBegun, second.hasBegun]).toEqual([true, false]);
  first.end();
  await vi.advanceTimersByTimeAsync(100);
  expect(second.hasBegun).toBe(true);
  second.end();
  await Promise.all([first.done, second.done]);
});

test("the lock of a cancelled request passes to another, which keeps it", async () => {
  const ended = begin();
  vi.clearAllTimers();
  const second = begin();
  await vi.advanceTimersByTimeAsync(3_000);
  expect(second.hasBegun).toBe(true);
  ended.end();
  await ended.done;
  const third = begin();
  await vi.advanceTimersByTimeAsync(3_000);
  expect(third.hasBegun).toBe(false);
  second.end();
  await vi.advanceTimersByTimeAsync(100);
  expect(third.hasBegun).toBe(true);
  third.end();
  await Promise.all([second.done, third.done]);
});

test("LOAD-3: a request that gets no turn in time is refused, and its work never runs", async () => {
  const first = begin();
  const second = begin();
  await vi.advanceTimersByTimeAsync(MAX_WAIT_MS + 1_000);
  expect(await second.done).toMatchObject({ problem: { status: 503, code: "overloaded" } });
  first.end();
  await first.done;
  expect([second.hasBegun, turns.isFree, vi.getTimerCount()]).toEqual([false, true, 0]);
});
