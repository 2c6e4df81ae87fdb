import { expect, test } from "vitest";
import { type NetworkConditions, SmallWorld } from "./small-world.ts";

/** Records what runs, and when. */
class Recorder extends SmallWorld {
  readonly seen: string[] = [];

  constructor(conditions: NetworkConditions = { delay: () => 10 }) {
    super(0, conditions);
  }

  send(to: string): void {
    this.network.send("a", to, 1, () => this.seen.push(`${to} at ${this.now}`));
  }

  wake(id: string, at: number, isStuck = false): void {
    let deadline = at;
    const tick = (): void => {
      if (isStuck) return;
      deadline = Number.POSITIVE_INFINITY;
      this.seen.push(`${id} at ${this.now}`);
    };
    this.sleepers.push({ id, nextDeadline: () => deadline, tick });
  }

  shift(ms: number): void {
    this.clock.shift(ms);
  }
}

test("frames of one time arrive in the order of sending, and before the deadlines of that time", () => {
  const world = new Recorder();
  world.wake("late", 10);
  world.wake("early", 9);
  world.send("b");
  world.send("c");
  world.run(20);
  expect(world.seen).toEqual(["early at 9", "b at 10", "c at 10", "late at 10"]);
  expect(world.now).toBe(20);
});

test("a lost frame never arrives, and a duplicated one arrives twice", () => {
  const world = new Recorder({ delay: () => 1, lost: (_, to) => to === "b", duplicated: () => true });
  world.send("b");
  world.send("c");
  world.run(1);
  expect(world.seen).toEqual(["c at 1", "c at 1"]);
  expect(world.network.counts).toEqual({ framesSent: 2, bytesSent: 2, framesLost: 1, framesRepeated: 1 });
});

test("runUntil stops at the action that fulfils the condition, or else at its limit", () => {
  const world = new Recorder();
  world.send("b");
  expect([world.runUntil(() => world.seen.length > 0, 5), world.now]).toEqual([false, 5]);
  expect([world.runUntil(() => world.seen.length > 0, 50), world.now]).toEqual([true, 10]);
});

test("after a jump, what is overdue runs at once and in its order", () => {
  const world = new Recorder();
  world.send("b");
  world.wake("timer", 5);
  world.now = 100;
  world.run(0);
  expect(world.seen).toEqual(["timer at 100", "b at 100"]);
});

test.each([100, -100])("after a shift by %i ms, frames keep their delays and their order", (ms) => {
  const world = new Recorder();
  for (const to of ["b", "c", "d"]) world.send(to);
  world.shift(ms);
  world.run(10);
  expect(world.seen).toEqual(["b", "c", "d"].map((to) => `${to} at ${ms + 10}`));
});

test("a deadline that stays due is reported with its machine", () => {
  const world = new Recorder();
  world.wake("stuck", 5, true);
  expect(() => world.run(10)).toThrow("busy at 5: stuck");
});
