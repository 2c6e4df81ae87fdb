/** Keeps leases true to the time that really passed, when the wall clock and the timestamps in the log disagree. */
import type { Context } from "../../base/machine/outbox.ts";
import type { Reply } from "../../base/problem.ts";
import { TOLERATED_STEP_MS } from "../../base/time/clock-watch.ts";
import { isoTime } from "../../base/time/iso-time.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import type { KeyValues } from "../../base/wire/key-values.ts";
import type { Raft } from "./raft/index.ts";

/** A leader that finds a lease this long overdue was paused, or its clock has jumped ahead. */
const OVERDUE_MS: DurationMs = 10_000;

/** Gives every lease its full TTL after a pause of the leader, during which no holder could renew (STRONG-17). */
export function refillAfterPause({ leadership, state }: Raft, keyValues: KeyValues, ctx: Context): void {
  if (leadership?.settled && state.logTime(ctx.now) - keyValues.nextLapse() > OVERDUE_MS) leadership.appendNoop(ctx);
}

const TIMES = ["granted_at", "created_at", "decided_at", "expires_at"] as const;

type Timed = Partial<Record<(typeof TIMES)[number], string>> & { leases?: readonly Timed[] };

/**
 * Converts the times of a lease or a proposal from the log's clock to the wall clock. The log stays ahead after a
 * clock was corrected, because its timestamps never decrease (RAFT-50).
 */
export function onWallClock(reply: Reply, { leadership, state }: Raft, now: Millis): Reply {
  const aheadMs = Math.max(state.log.lastAt, leadership ? state.logTime(now) : 0) - now;
  if (aheadMs <= TOLERATED_STEP_MS || !reply.ok || reply.value === null) return reply;
  return { ...reply, value: shifted(reply.value as Timed, aheadMs, now) };
}

function shifted(timed: Timed, aheadMs: DurationMs, now: Millis): Timed {
  const result = { ...timed };
  if (timed.leases) result.leases = timed.leases.map((lease) => shifted(lease, aheadMs, now));
  for (const field of TIMES) {
    const at = Date.parse(timed[field] ?? "");
    // A time in the past was stamped before the clock went wrong.
    if (at > now) result[field] = isoTime(at - aheadMs);
  }
  return result;
}
