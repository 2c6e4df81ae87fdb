/** Chooses the steps in which a period is read. */
import { answered, type Reply, refused } from "../../../hub-core/base/problem.ts";
import { isoTime } from "../../../hub-core/base/time/iso-time.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { KEPT_MS, STEP_MS, STEPS, type Step, startOf } from "../../../hub-core/sites/traffic/figures.ts";
import type { TrafficQuery } from "../../../hub-core/sites/traffic/parts.ts";

type Window = Pick<TrafficQuery, "since" | "until" | "step">;

/** The longest period for which each step is the default. A client's `3h` is a little longer when it arrives. */
const DEFAULT_UP_TO_MS: Readonly<Record<Step, DurationMs>> = {
  minute: 3 * STEP_MS.hour + STEP_MS.minute,
  hour: 7 * STEP_MS.day + STEP_MS.hour,
  day: Infinity,
};

/** Returns the windows to try, finest first. Each consists of whole steps, and covers what is kept of the period. */
export function windowsOf(since: Millis, until: Millis, step: Step | undefined, now: Millis): Reply<Window[]> {
  if (since > until) {
    const detail = `since (${isoTime(since)}) is after until (${isoTime(until)}). Give the earlier time as since.`;
    return refused(400, "invalid_period", detail);
  }
  const oldest = (of: Step): Millis => startOf(of, now - KEPT_MS[of]);
  const fits = (of: Step): boolean => until - since <= DEFAULT_UP_TO_MS[of] && (of === "day" || since >= oldest(of));
  const windows = (step === undefined ? STEPS.filter(fits) : [step]).map((of) => {
    const first = Math.max(startOf(of, since), oldest(of));
    // A period that ends now includes the running step, even at its very start.
    const end = startOf(of, until >= now ? now : until - 1) + STEP_MS[of];
    return { since: first, until: Math.max(first, end), step: of };
  });
  return answered(windows);
}
