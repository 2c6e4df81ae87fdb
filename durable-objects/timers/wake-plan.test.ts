import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { LATE_MS, NEAR_MS, planWake, SAFETY_NET_MS } from "./wake-plan.ts";

const NOW = 1_000_000;
const REST_MS = 9_000;
/** Time of the next beat. */
const BEAT = 1_008_000;

test("a hub without timers sets no clock at all", () => {
  for (const restMs of [0, REST_MS]) {
    const needs = { earliest: Number.POSITIVE_INFINITY, armedAt: null, restMs, isWorking: false };
    expect(planWake(needs, NOW)).toEqual({ memoryAt: null, alarmAt: null });
  }
});

describe("an object that is awake anyway", () => {
  const plan = (earliest: number, armedAt: number | null) =>
    planWake({ earliest, armedAt, restMs: 0, isWorking: false }, NOW);

  test("runs its timers in memory, with the alarm far behind them", () => {
    expect(plan(NOW + 30_000, null)).toEqual({ memoryAt: NOW + 30_000, alarmAt: NOW + SAFETY_NET_MS });
    expect(plan(NOW - 5, NOW + 4_000)).toEqual({ memoryAt: NOW - 5, alarmAt: null });
  });

  test("leaves what is further off than that to the alarm", () => {
    expect(plan(NOW + 90_000, null)).toEqual({ memoryAt: null, alarmAt: NOW + 90_000 });
  });

  test("sets the alarm once a minute, however often it ticks", () => {
    let armedAt: number | null = null;
    let settings = 0;
    for (let now = NOW; now < NOW + 3_600_000; now += 500) {
      if (armedAt !== null && armedAt <= now) armedAt = null;
      const { alarmAt } = planWake({ earliest: now + 500, armedAt, restMs: 0, isWorking: false }, now);
      if (alarmAt === null) continue;
      armedAt = alarmAt;
      settings += 1;
    }
    expect(settings).toBe(60);
  });
});

describe("an object that may rest", () => {
  const plan = (earliest: number, armedAt: number | null, isWorking = false) =>
    planWake({ earliest, armedAt, restMs: REST_MS, isWorking }, NOW);

  test("uses an in-memory timer only when that is cheaper than an alarm", () => {
    expect(plan(NOW + NEAR_MS, null)).toEqual({ memoryAt: NOW + NEAR_MS, alarmAt: BEAT });
    expect(plan(NOW + NEAR_MS + 1, null)).toEqual({ memoryAt: null, alarmAt: NOW + NEAR_MS + 1 });
  });

  test("uses an in-memory timer while requests are in flight", () => {
    expect(plan(NOW + 3_000, NOW + 8_000, true)).toEqual({ memoryAt: NOW + 3_000, alarmAt: null });
    expect(plan(NOW + 3_000, NOW + 8_000)).toEqual({ memoryAt: null, alarmAt: NOW + 3_000 });
  });

  test("relies on an existing alarm that fires in time", () => {
    expect(plan(NOW + 300, NOW + 300)).toEqual({ memoryAt: null, alarmAt: null });
    expect(plan(NOW + 300, NOW + 301)).toEqual({ memoryAt: NOW + 300, alarmAt: null });
  });

  test("is back on the beat after an alarm that rang early", () => {
    const early = BEAT - 500;
    const { memoryAt, alarmAt } = planWake({ earliest: BEAT, armedAt: null, restMs: REST_MS, isWorking: false }, early);
    expect({ memoryAt, alarmAt }).toEqual({ memoryAt: BEAT, alarmAt: BEAT + REST_MS });
  });

  test("is never idle for longer than it may be", () => {
    expect(plan(NOW + 60_000, null).alarmAt).toBe(NOW + REST_MS);
  });

  test("keeps an alarm that is slightly late and resets a later one", () => {
    expect(plan(NOW + 5_000, NOW + 5_000 + LATE_MS).alarmAt).toBeNull();
    expect(plan(NOW + 5_000, NOW + 5_001 + LATE_MS).alarmAt).toBe(NOW + 5_000);
  });
});

test("every timer is covered by an in-memory timer or by an alarm within the allowed delay", async () => {
  const time = fc.integer({ min: NOW - 100_000, max: NOW + 100_000 });
  await fc.assert(
    fc.property(time, fc.option(time), fc.constantFrom(0, REST_MS), (earliest, armedAt, restMs) => {
      const { memoryAt, alarmAt } = planWake({ earliest, armedAt, restMs, isWorking: false }, NOW);
      const rings = alarmAt ?? armedAt ?? Number.POSITIVE_INFINITY;
      expect(rings).toBeLessThanOrEqual(Math.max(earliest, NOW) + (restMs > 0 ? restMs + LATE_MS : SAFETY_NET_MS));
      expect(memoryAt ?? rings).toBeLessThanOrEqual(Math.max(earliest, NOW) + LATE_MS);
    }),
  );
});
