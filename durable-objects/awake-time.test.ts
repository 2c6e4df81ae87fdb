import { expect, test } from "vitest";
import { AwakeTime } from "./awake-time.ts";

function fixture() {
  const state = { now: 1_000, counted: 0, done: 0 };
  const awake = new AwakeTime(
    () => state.now,
    (span) => {
      state.counted += span;
    },
    () => {
      state.done += 1;
    },
  );
  return { state, awake };
}

test("overlapping holds are counted once", () => {
  const { state, awake } = fixture();
  const timer = awake.hold();
  state.now += 10;
  const socket = awake.hold();
  state.now += 20;
  timer();
  timer();
  state.now += 5;
  socket();
  state.now += 1_000;
  expect(state.counted).toBe(35);
});

test("an open span is reported incrementally without double counting", () => {
  const { state, awake } = fixture();
  const socket = awake.hold();
  state.now += 60_000;
  awake.settle();
  expect(state.counted).toBe(60_000);
  state.now += 1;
  socket();
  awake.settle();
  expect(state.counted).toBe(60_001);
});

test("failed work releases its hold", async () => {
  const { state, awake } = fixture();
  await expect(awake.during(Promise.reject(new Error("refused")))).rejects.toThrow("refused");
  state.now += 500;
  awake.settle();
  expect(state.counted).toBe(0);
});

test("workDone fires after the last request, regardless of timers", async () => {
  const { state, awake } = fixture();
  awake.hold();
  expect(awake.isWorking).toBe(false);
  const finish: (() => void)[] = [];
  const work = [1, 2].map(() => awake.during(new Promise<void>((resolve) => finish.push(resolve))));
  finish[0]?.();
  await work[0];
  expect([awake.isWorking, state.done]).toEqual([true, 0]);
  finish[1]?.();
  await work[1];
  expect([awake.isWorking, state.done]).toEqual([false, 1]);
});
