import type { VNode } from "preact";
import { now } from "../live.ts";
import type { Since } from "../planet.ts";
import { clockTime } from "./wording.ts";

/** Formats a duration in one unit: `12 s`, `3 min`, `5 h` or `2 d`. */
export function ago(ms: number): string {
  const seconds = Math.max(0, ms) / 1_000;
  if (seconds < 90) return `${Math.round(seconds)} s`;
  if (seconds < 90 * 60) return `${Math.round(seconds / 60)} min`;
  if (seconds < 36 * 3_600) return `${Math.round(seconds / 3_600)} h`;
  return `${Math.round(seconds / 86_400)} d`;
}

/** Shows a relative time, with the exact time as a tooltip. */
export function Ago({ at }: { at: string | number | null }) {
  if (at === null) return <span class="dim">never</span>;
  const moment = new Date(at);
  return (
    <time dateTime={moment.toISOString()} title={moment.toLocaleString()}>
      {ago(now.value - moment.getTime())} ago
    </time>
  );
}

/** `03:12:40 UTC (5 min ago)`. */
export function SinceTime({ since: { at, isExact } }: { since: Since }): VNode {
  return (
    <>
      {clockTime(at)} (<Ago at={at} />){!isExact && " or earlier"}
    </>
  );
}
