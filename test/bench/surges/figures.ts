/** Turns the requests of a run into figures, and calculates the same figures for a balancer that sees every queue. */
import { Random } from "../../../hub-core/base/random.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { Run } from "./events.ts";
import { type Arrival, EVENT_MS, isDuring, type Plan, sum, WARM_UP_MS } from "./plan.ts";
import { Queue } from "./queue.ts";

export interface Outcome extends Arrival {
  /** Whether the nearest copy had no free worker when the request was sent. */
  readonly wouldQueue: boolean;
  readonly reached: number[];
  tookMs: DurationMs;
  atCopyMs: DurationMs;
  failure: string | null;
}

export type Pair = readonly [measured: number, optimum: number];

/** Shares are percentages of the event's requests. Those called `late` count only its second minute. */
export interface Result extends Run {
  readonly summary: string;
  readonly requests: number;
  readonly harmed: Pair;
  readonly lateHarmed: Pair;
  /** Harmed by chance alone, if the load is even but no caller sees a queue. */
  readonly byChance: number;
  readonly lateTravelled: Pair;
  readonly settledS: Pair;
  readonly returnedS: Pair | null;
  /** Travelled although the nearest copy had a free worker. */
  readonly needless: number;
  /** Came from other cities to the first copy, although their own had a free worker. */
  readonly attracted: number;
  /** The finished work, as a share of what the optimum finishes. */
  readonly served: number;
  /** Among the clients of the first city. */
  readonly moved: { readonly sticky: number; readonly others: number; readonly neighbour: number };
  /** Spent over half a second outside their copy. */
  readonly delayed: number;
  readonly trace: readonly string[];
}

/** The round trip from the caller of one city to a copy. */
export type Trip = (home: number, copy: number) => DurationMs;
type Test = (outcome: Outcome) => boolean;

export const EXTRA_TRAVEL = 15;
const HARM_MS: DurationMs = 1_000;
const STEP_MS: DurationMs = 5_000;
/** Shorter windows have too few requests for a share. */
const WINDOW_MS: DurationMs = 10_000;

const share = (all: Outcome[], test: Test): number => (100 * all.filter(test).length) / Math.max(1, all.length);
const between = (all: Outcome[], from: DurationMs, ms: DurationMs): Outcome[] =>
  all.filter(({ at }) => at >= from && at < from + ms);
const steps = (from: DurationMs, to: DurationMs, ms: DurationMs): DurationMs[] =>
  Array.from({ length: (to - from) / ms }, (_, step) => from + step * ms);
const hasTravelled: Test = ({ reached, home }) => reached.some((copy) => copy !== home);
const isNeedless: Test = (it) => hasTravelled(it) && !it.wouldQueue;
const isOfFirstCity: Test = ({ home }) => home === 0;
const isSick = ({ event }: Plan): boolean => event.dies === true || event.kind === "slow" || event.kind === "failing";
const finishedWork = (all: Outcome[]): DurationMs =>
  sum(all.map(({ failure, at, tookMs, workMs }) => (!failure && isDuring(at + tookMs) ? workMs : 0)));

/** Keeps a request near if it waits at most `patienceMs` there. Otherwise it picks the sound copy that answers first. */
export function ideal(plan: Plan, tripMs: Trip, patienceMs: DurationMs): Outcome[] {
  const queues = plan.places.map((_, copy) => new Queue(plan, copy));
  return plan.arrivals.flatMap((arrival) => {
    const { at, home, workMs, isNeighbour } = arrival;
    if (isNeighbour) return [];
    const waits = queues.map((queue, copy) =>
      copy === 0 && isSick(plan) && isDuring(at) ? Infinity : queue.waitMs(at),
    );
    const delays = waits.map((ms, copy) => ms + tripMs(home, copy));
    const nearMs = waits[home] as DurationMs;
    const copy = nearMs <= patienceMs ? home : delays.indexOf(Math.min(...delays));
    const atCopyMs = queues[copy]?.take(at, workMs) ?? 0;
    const tookMs = atCopyMs + tripMs(home, copy);
    return { ...arrival, wouldQueue: nearMs > 0, reached: [copy], tookMs, atCopyMs, failure: atCopyMs ? null : "503" };
  });
}

/** Spreads requests at random over the workers of the sound copies, as a caller does that knows all loads but no queue. */
function blind(plan: Plan, tripMs: Trip): Outcome[] {
  const random = new Random(1);
  const queues = plan.places.map((_, copy) => new Queue(plan, copy));
  const sound = plan.workers.flatMap((count, copy) =>
    copy === 0 && isSick(plan) ? [] : Array<number>(count).fill(copy),
  );
  return plan.arrivals.flatMap((arrival) => {
    if (arrival.isNeighbour) return [];
    const copy = random.pick(sound) as number;
    const atCopyMs = queues[copy]?.take(arrival.at, arrival.workMs) ?? 0;
    // It could reach the same loads with less travel, so the way does not count.
    const tookMs = atCopyMs + tripMs(arrival.home, arrival.home);
    return { ...arrival, wouldQueue: false, reached: [copy], tookMs, atCopyMs, failure: atCopyMs ? null : "503" };
  });
}

export function resultOf(run: Run, plan: Plan, outcomes: Outcome[], tripMs: Trip): Result {
  const all = outcomes.filter((it) => !it.isNeighbour);
  const neighbours = outcomes.filter((it) => it.isNeighbour && isDuring(it.at));
  const during = between(all, 0, EVENT_MS);
  const fastest = ideal(plan, tripMs, 0);
  const nearest = ideal(plan, tripMs, HARM_MS);
  const isHarmed: Test = (it) => it.failure !== null || it.tookMs > it.workMs + tripMs(it.home, it.home) + HARM_MS;
  const compared =
    (best: Outcome[], test: Test) =>
    (from: DurationMs, ms: DurationMs): Pair => [
      share(between(all, from, ms), test),
      share(between(best, from, ms), test),
    ];
  const harmed = compared(fastest, isHarmed);
  const travelled = compared(nearest, hasTravelled);
  const lastS = (from: DurationMs, to: DurationMs, isOff: (at: DurationMs) => boolean): number =>
    ((steps(from, to, WINDOW_MS).findLastIndex(isOff) + 1) * WINDOW_MS) / 1_000;
  const isUnsettled = (at: DurationMs): boolean =>
    excess(harmed(at, WINDOW_MS)) > 10 || excess(travelled(at, WINDOW_MS)) > EXTRA_TRAVEL;
  const returnedS = (some: Outcome[], isAway: Test): number =>
    lastS(
      EVENT_MS,
      plan.endsAt,
      (at) => share(between(some, at, WINDOW_MS).filter(isOfFirstCity), isAway) > EXTRA_TRAVEL,
    );
  const moved = (test: Test): number => share(during.filter(isOfFirstCity).filter(test), hasTravelled);
  const elsewhere = during.filter((it) => !isOfFirstCity(it));
  return {
    ...run,
    summary: plan.summary,
    requests: during.length,
    harmed: harmed(0, EVENT_MS),
    lateHarmed: harmed(EVENT_MS / 2, EVENT_MS / 2),
    byChance: share(between(blind(plan, tripMs), 0, EVENT_MS), isHarmed),
    lateTravelled: travelled(EVENT_MS / 2, EVENT_MS / 2),
    settledS: [lastS(0, EVENT_MS, isUnsettled), 0],
    returnedS: plan.endsAt > EVENT_MS ? [returnedS(all, isNeedless), returnedS(nearest, isNeedless)] : null,
    needless: share(during, isNeedless),
    attracted: share(elsewhere, (it) => it.reached.includes(0) && !it.wouldQueue),
    served: (100 * finishedWork(all)) / finishedWork(fastest),
    moved: {
      sticky: moved((it) => !!it.sticky),
      others: moved((it) => !it.sticky),
      neighbour: share(neighbours, isNeedless),
    },
    delayed: share(during, (it) => it.tookMs - it.atCopyMs > HARM_MS / 2),
    trace: traceOf(plan, all, nearest, isHarmed),
  };
}

export const excess = ([measured, optimum]: Pair): number => measured - optimum;

function traceOf({ endsAt, places, workers }: Plan, all: Outcome[], best: Outcome[], isHarmed: Test): string[] {
  const times = steps(-WARM_UP_MS, endsAt, STEP_MS);
  const line = (title: string, cell: (at: DurationMs) => number): string =>
    title.padEnd(16) + times.map((at) => cell(at).toFixed(0).padStart(4)).join("");
  const shares = (title: string, test: Test, some = all): string =>
    line(`% ${title}`, (at) => share(between(some, at, STEP_MS), test));
  const failures = Map.groupBy(all, (it) => it.failure ?? "200");
  return [
    line("second", (at) => at / 1_000),
    shares("harmed", isHarmed),
    shares("travelled", hasTravelled),
    shares("must travel", hasTravelled, best),
    ...places.map(({ colo }, copy) => shares(`to ${colo} (${workers[copy]})`, (it) => it.reached.at(-1) === copy)),
    `answers: ${Array.from(failures, ([status, { length }]) => `${length} × ${status}`).join(", ")}`,
  ];
}
