/**
 * Decides which of two answers of hubs is the later one, after they have passed through copies (ROUTE-99). The clock of an
 * isolate or of a hub may be wrong, so each rule consults both, and one of them alone cannot put an answer ahead.
 */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { Progress } from "../../../hub-core/base/wire/progress.ts";

/** When a hub has given an answer. Passing the answer on does not change this. */
export interface AnswerStamp {
  /** The start of the call, by the clock of the isolate that made it. */
  readonly askedAt: Millis;
  readonly progress?: Progress | undefined;
}

/**
 * A hub that lags notices within this time that it is cut off. If it still counts as current, then the hubs were restored
 * to an earlier state.
 */
export const LAG_MS: DurationMs = 300_000;
/** Flags and the rules of sites may be 45 s old. With that age, they follow rewound hubs within `LAG_MS`. */
export const VALUES_LAG_MS: DurationMs = LAG_MS - 45_000;
/** The other clock must show this much, because the first one may have stepped. */
const WITNESSED_MS: DurationMs = 60_000;

/** The time from `held` to `next`, by the clock that shows less. It is negative unless `next` is known not to be older. */
export function timeBetween(held: AnswerStamp, next: AnswerStamp, now: Millis): DurationMs {
  const byHubs = byHubsOf(held, next);
  // A higher revision confirms the hubs' clock, so the isolates' clocks are not needed.
  if (byHubs !== null && byHubs > 0 && (leadOf(held.progress, next.progress) ?? 0) > 0) return byHubs;
  // A time in the future is from another clock, or from before a step.
  if (next.askedAt > now) return -Infinity;
  return held.askedAt > now ? (byHubs ?? -Infinity) : Math.min(next.askedAt - held.askedAt, byHubs ?? Infinity);
}

/** Whether a hub's own answer wins although it knows less than `held`, because no current hub lags that long. */
export function outlasts(answer: AnswerStamp, held: AnswerStamp, lagMs: DurationMs = LAG_MS): boolean {
  const byIsolates = answer.askedAt - held.askedAt;
  const byHubs = byHubsOf(held, answer);
  if (answer.progress?.is_current === false) return false;
  if (byHubs === null) return byIsolates >= lagMs;
  // The answer is the later one in any case, so a negative time only shows a wrong clock.
  const times = [Math.abs(byIsolates), Math.abs(byHubs)];
  return Math.max(...times) >= lagMs && Math.min(...times) >= Math.min(lagMs, WITNESSED_MS);
}

/** Whether the two are from different federations, for example from before and after a `destroy`. */
export function isOfOtherLog(a: Progress | undefined, b: Progress | undefined): boolean {
  return Boolean(a?.log && b?.log && a.log.id !== b.log.id);
}

/** The revisions by which `next` is ahead. Null for local hubs and for different logs. */
export function leadOf(held: Progress | undefined, next: Progress | undefined): number | null {
  return next?.log && held?.log?.id === next.log.id ? next.log.revision - held.log.revision : null;
}

function byHubsOf(held: AnswerStamp, next: AnswerStamp): DurationMs | null {
  const from = held.progress?.at;
  const to = next.progress?.at;
  return from === undefined || to === undefined ? null : to - from;
}
