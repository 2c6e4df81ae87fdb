/** Tells a pause, as for a garbage collection or a single worker's slow page, from waits that go on (PASSIVE-16). */
import type { DurationMs } from "../../base/types.ts";
import { LATE_MS } from "../traffic/samples.ts";
import { isLost, isWait, type Judged } from "./history.ts";
import type { WaitTimeline } from "./wait-timeline.ts";

const PAUSE_MS: DurationMs = 3_000;
const OVER_AFTER_SERVED = 5;

/**
 * A pause delays all requests that arrive within it. Short waits therefore count only while they go on. Requests of other
 * kinds do not end them, because they may need no database.
 */
export function withoutPauses(recent: readonly Judged[], timeline: WaitTimeline): Judged[] {
  const kinds = new Set(recent.filter(isWait).map(({ kind }) => kind));
  let served = 0;
  const streaks = Map.groupBy(recent, ({ isBad, kind }) => (isBad || !kinds.has(kind) ? served : ++served));
  const paused = [...streaks].flatMap(([servedBefore, streak]) => {
    const waits = streak.filter(isWait);
    const isOver = served - servedBefore >= OVER_AFTER_SERVED;
    return (isOver || fitOnePause(waits, timeline)) && waits.every(({ ms }) => ms < PAUSE_MS) ? waits : [];
  });
  // Callers with a short deadline give up in a single pause too, but not again and again.
  const isRepeated = !fitOnePause(paused.filter(isLost), timeline);
  return recent.filter((sample) => !paused.includes(sample) || (isRepeated && isLost(sample)));
}

/** A request that begins near the end of a pause does not wait long enough to be late. */
function fitOnePause(waits: readonly Judged[], timeline: WaitTimeline): boolean {
  // The reports of a pause may have displaced the successes between the waits before it.
  const first = waits.find(({ at }) => timeline.promptAround(at) < OVER_AFTER_SERVED) ?? waits[0];
  const since = timeline.waitingSince(first?.at ?? 0);
  return waits.every(({ at, ms }) => at - since + Math.min(ms, LATE_MS) < PAUSE_MS);
}
