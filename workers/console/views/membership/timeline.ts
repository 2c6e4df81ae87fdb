/** Divides a span of time into the states of one hub, without gaps. */
import type { Stretch } from "../../event-history.ts";

export interface Period extends Stretch {
  readonly until: number;
}

/**
 * Label for the time before a hub became suspect, failed or left. It must have been running, but the catalog keeps no
 * history.
 */
export const RAN_BEFORE = "ran before, start not recorded";
export const NOT_RECORDED = "not recorded";

export function periodsOf(stretches: readonly Stretch[], from: number, now: number): Period[] {
  const hasRun = ["suspect", "failed", "left"].includes(stretches[0]?.state ?? "");
  const all = [{ state: hasRun ? RAN_BEFORE : NOT_RECORDED, since: from }, ...stretches];
  return all.map((stretch, i) => ({ ...stretch, until: all[i + 1]?.since ?? now })).filter(({ until }) => until > from);
}
