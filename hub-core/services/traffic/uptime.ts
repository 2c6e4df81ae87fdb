/** A cluster's uptime is a list of spans. A hub writes only when a state changes, so an idle hub writes nothing. */

import { isoTime } from "../../base/time/iso-time.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import type { Span, UptimeState } from "./rows.ts";

export interface Uptime {
  /** Planned time counts neither for the cluster nor against it. Null if there was no other time. */
  readonly ratio: number | null;
  readonly up_ms: DurationMs;
  readonly down_ms: DurationMs;
  readonly planned_ms: DurationMs;
  /** The latest spans, newest first. */
  readonly history: readonly {
    readonly since: string;
    readonly until: string | null;
    readonly state: UptimeState;
    readonly reason: string;
  }[];
}

const MAX_HISTORY = 50;

/** `spans` belong to one offer, and the newest comes first. */
export function uptimeOf(spans: readonly Span[], from: Millis, to: Millis): Uptime {
  const ms = { up: 0, down: 0, planned: 0 };
  for (const { state, since, until } of spans)
    ms[state] += Math.max(0, Math.min(to, until ?? to) - Math.max(from, since));
  return {
    ratio: ms.up + ms.down === 0 ? null : ms.up / (ms.up + ms.down),
    up_ms: ms.up,
    down_ms: ms.down,
    planned_ms: ms.planned,
    history: spans.slice(0, MAX_HISTORY).map(({ since, until, state, reason }) => ({
      since: isoTime(since),
      until: until === null ? null : isoTime(until),
      state,
      reason,
    })),
  };
}

export function watchedMs({ up_ms, down_ms, planned_ms }: Uptime): DurationMs {
  return up_ms + down_ms + planned_ms;
}
