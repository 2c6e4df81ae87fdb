/** Splits the measured lives of isolates into the times of starts, calls and syncs, from which a bill is counted. */
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { CpuTimes, RoleTimes, WorkerTimes } from "../../../infra/deploy/bill/cpu-times.ts";
import type { Work } from "./fleet.ts";
import type { Life, Lives } from "./lives.ts";

type BuildLives = Lives["builds"][number];

/** The CPU time of the start and the first visit, in all isolates that the visit starts. */
export function firstVisitMs({ starts, first }: Life): DurationMs {
  const relays = first.relaysStarted * starts.relay + first.relayMs;
  return starts.front + starts.bound + (first.ownMs + relays) / first.visits;
}

/** The CPU time of a later visit in all isolates. It is undefined if the caller was not measured at this pace. */
export function laterVisitMs({ later }: Life, pace: keyof Life["later"]): DurationMs | undefined {
  const work = later[pace];
  return work && (work.ownMs + work.relayMs) / work.visits;
}

export function workerTimesOf({ readme, twoFlags }: BuildLives, forwarder: Life): WorkerTimes {
  const flagCallMs = Math.max(0, eachVisit(twoFlags.later.steady).ownMs - eachVisit(readme.later.steady).ownMs);
  const without = (work: Work | undefined, forwarding: Work | undefined): Work => {
    const each = eachVisit(work);
    return { ...each, ownMs: each.ownMs - eachVisit(forwarding).ownMs };
  };
  const added: Life = {
    ...readme,
    starts: { ...readme.starts, front: 0 },
    first: without(readme.first, forwarder.first),
    awaitedMs: readme.awaitedMs - forwarder.awaitedMs,
    later: Object.fromEntries(
      (["quiet", "steady", "busy"] as const).map((pace) => [pace, without(readme.later[pace], forwarder.later[pace])]),
    ),
  };
  return {
    forwarder: roleTimesOf(forwarder),
    clientStartMs: readme.starts.front - forwarder.starts.front,
    bound: roleTimesOf(added, flagCallMs),
    flagCallMs,
    relay: relayTimesOf(readme),
  };
}

export function cpuTimesOf({ builds, forwarder }: Lives): CpuTimes {
  const lives = builds[0] as BuildLives;
  const { http, site, route, parsing } = lives;
  if (!(http && site && route && parsing)) throw new Error("The bill needs the times of all callers.");
  const startMs = ({ first }: Life): DurationMs => eachVisit(first).ownMs;
  return {
    ...workerTimesOf(lives, forwarder),
    http: roleTimesOf(http),
    site: roleTimesOf(site),
    feed: relayTimesOf(site),
    parseMs: startMs(parsing) - startMs(route),
  };
}

/**
 * A quiet isolate makes more calls to hubs for each visit than a steady one, so their difference gives the time of such
 * a call. The rest of a steady visit belongs to the visit itself. The parts therefore add up to the measured sums.
 */
function roleTimesOf({ starts, first, awaitedMs, later }: Life, flagCallMs: DurationMs = 0): RoleTimes {
  const once = eachVisit(first);
  const quiet = eachVisit(later.quiet);
  const steady = eachVisit(later.steady);
  const busy = eachVisit(later.busy);
  const flagsMs = ({ boundCalls }: Work): DurationMs => Math.max(0, boundCalls - 1) * flagCallMs;
  const restMs = (work: Work): DurationMs => work.ownMs - flagsMs(work);
  const slope = (restMs(quiet) - restMs(steady)) / (quiet.hubCalls - steady.hubCalls);
  const syncMs = Number.isFinite(slope) ? Math.min(Math.max(0, slope), restMs(steady) / steady.hubCalls) : 0;
  const callMs = restMs(steady) - steady.hubCalls * syncMs;
  const partsMs = (work: Work): DurationMs => callMs + flagsMs(work) + work.hubCalls * syncMs;
  const scriptsMs = starts.front + starts.bound;
  return {
    startMs: scriptsMs + once.ownMs - partsMs(once),
    awaitedMs: scriptsMs + awaitedMs,
    callMs,
    syncMs,
    busyShare: busy.ownMs / partsMs(busy),
  };
}

/** Callers share their syncs, so no relay gets busy. Its own call to the hub is a part of `callMs`. */
function relayTimesOf({ starts, first, later }: Life): RoleTimes {
  const sum = (key: keyof Work): number => (later.quiet?.[key] ?? 0) + (later.steady?.[key] ?? 0);
  const callMs = sum("relayMs") / sum("relayCalls");
  const startMs = starts.relay + (first.relayMs - first.relayCalls * callMs) / first.relaysStarted;
  // Its caller waits for all of that, even if a stored copy has served the measured visitor meanwhile.
  return { startMs, awaitedMs: startMs + callMs, callMs, syncMs: 0, busyShare: 1 };
}

function eachVisit(work: Work | undefined): Work {
  if (!work) throw new Error("A caller was not measured at each pace.");
  return Object.fromEntries(Object.entries(work).map(([key, sum]) => [key, sum / work.visits])) as never;
}
