/** Reduces the visits of a run to its figures. Shares are in percent, and NaN if they have no visits. */
import type { DurationMs } from "../../../../hub-core/base/types.ts";
import { EVENTS, type Run } from "./list.ts";
import type { Outcome } from "./scene.ts";

export const LATE_MS: DurationMs = 1_000;
export const STUCK_MS: DurationMs = 5_000;
export const MINUTE_MS: DurationMs = 60_000;
/** Visitors must get their pages this long after a copy listens again. */
export const SERVED_AFTER_MS: DurationMs = 3_000;
export const STEP_MS: DurationMs = 10_000;

export interface Observed {
  /** Calls to hubs in a minute. */
  readonly hubCalls: number;
  /** The time until the first notification that names the first copy. */
  readonly toldS: number;
  /** The number of requests to copies that belong to no visit. */
  readonly checks: number;
  /** How many of them the interval of the checks explains. */
  readonly scheduledChecks: number;
  /** The number of notifications since the event. */
  readonly alerts: number;
  /** The last state of the event's canary. */
  readonly canary?: string | undefined;
}

/** The numbers of requests by which an application or its clients could notice MPREG. They cover the whole run. */
interface Noticed {
  /** It first reached another copy than its client's first request to that build. */
  readonly movedRequests: number;
  /** It arrived more than once, although it neither failed nor was a read that met silence. */
  readonly doubled: number;
  /** It arrived more than once, after an error of the first copy. */
  readonly retried: number;
  /** Its status differs from that in the control. */
  readonly cut: number;
}

/** The figures count the visits near the first copy from the event on, unless they say otherwise. */
export interface Result extends Run, Observed, Noticed {
  readonly visits: number;
  /** A harmed visit fails or is late. A page that fails at every copy harms nobody. */
  readonly harmed: number;
  readonly harmedFirst: number;
  readonly harmedLater: number;
  readonly harmedBefore: number;
  readonly harmedByKind: Readonly<Record<Outcome["kind"], number>>;
  /** The sum of the harmed visits' waits. */
  readonly lostS: number;
  /** The first minute's reads that failed or waited longer than `STUCK_MS`. */
  readonly stuckReads: number;
  /** The start of the last visit that failed or waited that long. */
  readonly stuckUntilS: number;
  /** The number of failed visits that began `SERVED_AFTER_MS` after the repair or later. All count without a repair. */
  readonly unserved: number;
  /** The visits that another copy answered. */
  readonly moved: number;
  /** The visits that the first copy served from a minute after its repair on. */
  readonly back: number;
  /** The number of writes of all senders that have arrived more than once. */
  readonly writtenTwice: number;
  /** The number of the intruder's requests that have reached a copy. */
  readonly intrusions: number;
  /** The requests that the copies got since the event for each visit of any sender, with probes. */
  readonly requestsPerVisit: number;
  readonly steps: readonly { readonly harmed: number; readonly moved: number }[];
}

type Test = (visit: Outcome) => boolean;

const share = (visits: readonly Outcome[], test: Test): number => (100 * visits.filter(test).length) / visits.length;
const hasFailed: Test = ({ status, failsAt, failsWith = 500 }) =>
  status !== 200 && !(failsAt === "all" && status === failsWith);
const isHarmed: Test = (visit) => hasFailed(visit) || visit.waitedMs > LATE_MS;
const isStuck: Test = (visit) => hasFailed(visit) || visit.waitedMs > STUCK_MS;

function noticedIn(all: readonly Outcome[], control: readonly Outcome[]): Noticed {
  const homes = new Map<string, string>();
  const hasLeftHome: Test = ({ person, reached }) =>
    reached !== undefined && homes.getOrInsert(`${person} ${reached.build}`, reached.id) !== reached.id;
  const repeated = all.filter(({ arrivals, kind, metSilence }) => arrivals > (metSilence && kind !== "write" ? 2 : 1));
  return {
    movedRequests: all.filter(hasLeftHome).length,
    doubled: repeated.filter(({ metError }) => !metError).length,
    retried: repeated.filter(({ metError }) => metError).length,
    cut: all.filter(({ status }, number) => status !== control[number]?.status).length,
  };
}

/** `control` has the same visits, sent directly. */
export function resultOf(
  run: Run,
  all: readonly Outcome[],
  firstCopy: string,
  observed: Observed,
  control = all,
): Result {
  const { repairedMs } = EVENTS[run.event];
  const near = all.filter(({ sender }) => sender === "near");
  const between = (from: DurationMs, to = Infinity): Outcome[] => near.filter(({ at }) => at >= from && at < to);
  // A retry of the failing page may end at any copy.
  const hasMoved: Test = ({ copy, failsAt }) => copy !== null && copy !== firstCopy && !failsAt;
  const visits = between(0);
  const harmedOf = (wanted: Outcome["kind"]): number =>
    share(
      visits.filter(({ kind }) => kind === wanted),
      isHarmed,
    );
  const firstReads = between(0, MINUTE_MS).filter(({ kind }) => kind !== "write");
  const everyones = all.filter(({ at }) => at >= 0);
  const probes = Math.max(0, observed.checks - observed.scheduledChecks);
  return {
    ...run,
    ...observed,
    ...noticedIn(all, control),
    requestsPerVisit: everyones.reduce((sum, { arrivals }) => sum + arrivals, probes) / everyones.length,
    visits: visits.length,
    harmed: share(visits, isHarmed),
    harmedFirst: share(between(0, MINUTE_MS), isHarmed),
    harmedLater: share(between(MINUTE_MS), isHarmed),
    harmedBefore: share(between(-2 * STEP_MS, -STEP_MS / 2), isHarmed),
    harmedByKind: { read: harmedOf("read"), "signed-in": harmedOf("signed-in"), write: harmedOf("write") },
    lostS: visits.filter(isHarmed).reduce((sum, { waitedMs }) => sum + Math.max(0, waitedMs), 0) / 1_000,
    stuckReads: share(firstReads, isStuck),
    stuckUntilS: (visits.findLast(isStuck)?.at ?? 0) / 1_000,
    unserved: between(repairedMs === undefined ? 0 : repairedMs + SERVED_AFTER_MS).filter(hasFailed).length,
    moved: share(visits, hasMoved),
    back: share(between((repairedMs ?? Infinity) + MINUTE_MS), (it) => it.copy === firstCopy && !hasFailed(it)),
    writtenTwice: all.filter(({ kind, arrivals }) => kind === "write" && arrivals > 1).length,
    intrusions: all.filter(({ sender, arrivals }) => sender !== "near" && sender !== "far" && arrivals > 0).length,
    steps: Array.from({ length: Math.ceil((run.seconds * 1_000) / STEP_MS) }, (_, step) => {
      const some = between(step * STEP_MS, (step + 1) * STEP_MS);
      return { harmed: share(some, isHarmed), moved: share(some, hasMoved) };
    }),
  };
}
