import { describe, expect, test } from "vitest";
import { missedAims, type Released } from "./aims.ts";
import { type Result, resultOf } from "./figures.ts";
import { EVENTS, type EventName, type Run } from "./list.ts";
import { type Outcome, Scene } from "./scene.ts";

type Change = (visit: Outcome, number: number) => Partial<Outcome> | false;

const RELEASED: Released = {
  "nothing, quiet": [{ hubCalls: 200, moved: 0 }],
  "all-slow, quiet": [{ hubCalls: 200, moved: 10 }],
};
const FAILED = { status: 500 };
const MOVED = { copy: "far" };

const runOf = (event: EventName, seed = 1): Run => ({ event, setting: "quiet", seed, seconds: EVENTS[event].seconds });

/** The near copy serves ten visits a second, of which every other one is a write. `change` spoils some. */
function resultWith(event: EventName, change: Change, hubCalls = 200): Result {
  const run = runOf(event);
  const visits = Array.from({ length: 10 * run.seconds }, (_, number): Outcome => {
    const visit: Outcome = {
      ...{ at: 100 * number, from: { latitude: 0, longitude: 0 }, sender: "near", person: number },
      ...{ kind: number % 2 === 0 ? "read" : "write", service: "checkout", path: "/", workMs: 200 },
      ...{ status: 200, copy: "near", waitedMs: 1_000, arrivals: 1 },
    };
    return { ...visit, ...change(visit, number) };
  });
  return resultOf(run, visits, "near", { hubCalls, toldS: Number.NaN, checks: 0, scheduledChecks: 0, alerts: 1 });
}

const missedWith = (...given: Parameters<typeof resultWith>): string[] => missedAims([resultWith(...given)], RELEASED);

/** Changes `count` visits in a row, from the one that begins at `second`. */
const some =
  (second: number, fault: Partial<Outcome>) =>
  (count: number): Change =>
  (_, number) =>
    number >= 10 * second && number < 10 * second + count && fault;

test.each<[EventName, string, number, (count: number) => Change]>([
  ["answers-500", "harmed in the first minute", 120, some(0, FAILED)],
  ["slow", "harmed in the first minute", 120, some(0, { waitedMs: 1_001 })],
  ["pages-hang", "harmed afterwards", 60, some(60, { status: 0 })],
  ["hangs", "wait over 5 s", 18, some(0, { waitedMs: 5_001 })],
  ["drops", "until it is over", 1, some(15, FAILED)],
  ["checks-fail", "failed visits", 0, some(50, FAILED)],
  ["only-restarts", "failed visits", 130, some(0, FAILED)],
  ["surge", "as the median", 315, some(0, FAILED)],
  ["repaired", "not back", 930, some(0, MOVED)],
  ["long-polls", "% moved", 12, some(0, MOVED)],
  ["all-slow", "% moved", 132, some(0, MOVED)],
  ["bad-page", "% moved", 0, some(0, MOVED)],
  ["endpoints-24", "after the first minute", 30, some(60, FAILED)],
  ["all-503", "requests for 100 visits", 180, some(0, { arrivals: 3, kind: "read" })],
])("%s misses the aim '%s' with more than %i spoilt visits", (event, text, most, spoil) => {
  expect(missedWith(event, spoil(most))).toEqual([]);
  expect(missedWith(event, spoil(most + 1))).toEqual([expect.stringContaining(text)]);
});

test("more calls to hubs than in the release miss an aim", () => {
  expect(missedWith("nothing", () => false, 205)).toEqual([]);
  expect(missedWith("nothing", () => false, 207)).toEqual([expect.stringContaining("calls to hubs")]);
});

test("a write that arrives twice misses an aim in every setting, but a read does not", () => {
  const twice = (wanted: Outcome["kind"]): Result => ({
    ...resultWith("slow", ({ kind }) => kind === wanted && { arrivals: 2, sender: "far" }),
    setting: "world-1",
  });
  expect(missedAims([twice("read")], {})).toEqual([]);
  expect(missedAims([twice("write")], {})).toEqual([expect.stringContaining("arrived twice")]);
});

test("a run misses an aim if its intruder was turned away, because it then shows nothing", () => {
  const intruded = (arrivals: number): string[] =>
    missedWith("anonymous", (_, number) => number === 0 && { sender: "anonymous", arrivals });
  expect(intruded(1)).toEqual([]);
  expect(intruded(0)).toEqual([expect.stringContaining("reached no copy")]);
});

test("one fault must send exactly one alert", () => {
  const missed = (alerts: number): string[] => missedAims([{ ...resultWith("services-30", () => false), alerts }], {});
  expect([0, 1, 2].map((alerts) => missed(alerts).length)).toEqual([1, 0, 1]);
});

test("a good release misses an aim unless it is promoted", () => {
  const missed = (canary: string): string[] => missedAims([{ ...resultWith("open-tabs", () => false), canary }], {});
  expect(["promoted", "running", "stopped"].map((state) => missed(state).length)).toEqual([0, 1, 1]);
});

test("one bad seed of three misses an aim, except in a surge", () => {
  const seedsOf = (event: EventName): Result[] => [0, 0, 600].map((count) => resultWith(event, some(0, FAILED)(count)));
  expect(missedAims(seedsOf("slow"), {})).toHaveLength(1);
  expect(missedAims(seedsOf("surge"), {})).toEqual([]);
});

describe.each(Array.from({ length: 12 }, (_, at) => at + 1))("the scene of seed %i", (seed) => {
  test("has about two visits a second in ten data centres near the bad copy", () => {
    const near = new Scene(runOf("slow", seed)).visits.filter(({ sender, at }) => sender === "near" && at >= 0);
    expect(new Set(near.map(({ from }) => from)).size).toBe(10);
    expect(near.length / EVENTS.slow.seconds).toBeCloseTo(2, 0);
    expect(new Set(near.map(({ kind }) => kind)).size).toBe(3);
  });
});
