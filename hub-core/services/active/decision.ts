/** The global group's decision about one service, which is stored as a strong key, and the changes that it can go through. */
import { z } from "zod";
import { idSchema } from "../../base/input/schemas.ts";
import { isoTime } from "../../base/time/iso-time.ts";
import type { ClusterId, DurationMs, Millis } from "../../base/types.ts";
import type { ActiveChange } from "./answers.ts";
import { historyOf, historySchema, isSameHistory, merged, type PrimaryHistory, withPrimaries } from "./history.ts";

/** The rest of the key is `NAMESPACE/SERVICE`. */
export const ACTIVE_PREFIX = "mpreg/active/";

export interface ChangeUnderWay extends ActiveChange {
  /** The epoch that the new cluster gets. */
  readonly epoch: number;
  /** True if the change goes ahead although the new cluster is not healthy. */
  readonly is_forced: boolean;
  readonly skips_promotion: boolean;
  /** The cluster whose agent has reported that it can promote, and the version of the decision that it replaced. */
  readonly ready?: { readonly cluster_id: ClusterId; readonly version: number };
}

export interface ActiveDecision {
  /** Null from the end of the old leases until the promotion has succeeded. */
  readonly cluster_id: ClusterId | null;
  readonly epoch: number;
  /** The longest lease that any hub may have taken in this epoch. */
  readonly lease_ms: DurationMs;
  readonly previous: ClusterId | null;
  readonly since: string | null;
  readonly reason: string;
  /** No lease is renewed while this is set. */
  readonly change: ChangeUnderWay | null;
  /** The epoch in which the latest change first failed to promote. It names the alert that its success ends. */
  readonly stuck_in: number | null;
  /** The Idempotency-Key of the last `promote`. */
  readonly request: string | null;
  /** True from a rename of the service until the agent of the active cluster offers the new name. */
  readonly awaits_agent?: boolean | undefined;
  readonly refusal?: string | undefined;
  /** The saved epoch, if the cluster was chosen by a restore. */
  readonly restored_from?: number | undefined;
  /** Read it with `historyOf`. It is also kept while the service has no promotion, because it may get one. */
  readonly history?: PrimaryHistory | undefined;
  /** The Idempotency-Key of the last `readmit`. A late repetition must not readmit a cluster that was active again. */
  readonly readmit_request?: string | undefined;
}

export type Changing = ActiveDecision & { readonly change: ChangeUnderWay };
export type WantedChange = Pick<ChangeUnderWay, "to" | "reason"> &
  Partial<Pick<ChangeUnderWay, "epoch" | "is_automatic" | "is_forced" | "skips_promotion">>;

/** The part of a decision that a restore reads from a backup. */
export const savedDecisionSchema = z.object({
  cluster_id: idSchema.nullable(),
  epoch: z.int().min(0),
  since: z.iso.datetime().nullish(),
  previous: idSchema.nullish(),
  change: z.object({ to: idSchema, attempt: z.int().optional(), skips_promotion: z.boolean().optional() }).nullable(),
  history: historySchema.optional(),
});
export type SavedDecision = z.output<typeof savedDecisionSchema>;

export const UNDECIDED: ActiveDecision = {
  cluster_id: null,
  epoch: 0,
  lease_ms: 0,
  previous: null,
  since: null,
  reason: "no cluster has been chosen yet",
  change: null,
  stuck_in: null,
  request: null,
};

export function isChanging(decision: ActiveDecision): decision is Changing {
  return decision.change !== null;
}

/** Until another cluster has served, the last active one has every acknowledged write. A restore replaces one that has not. */
export function holderOfAllWrites({ cluster_id, previous, restored_from }: ActiveDecision): ClusterId | null {
  return cluster_id ?? (restored_from === undefined ? previous : null);
}

/** An epoch for a service whose last one is not known. A change takes seconds, so epochs rise more slowly than this. */
export function epochByClock(now: Millis): number {
  return Math.floor(now / 1_000);
}

/** For a log that may have lost later decisions (FENCE-3). Nobody has used the epoch of a change that still waits. */
export function withEpochByClock(decision: ActiveDecision, now: Millis): ActiveDecision {
  const { change } = decision;
  if (change?.phase !== "waiting" || change.epoch === 1) return decision;
  return { ...decision, change: { ...change, epoch: Math.max(change.epoch, epochByClock(now)) } };
}

/** Stops the renewal of leases. It replaces a change that is under way. */
export function begun(decision: ActiveDecision, wanted: WantedChange, now: Millis): Changing {
  const change: ChangeUnderWay = {
    is_automatic: false,
    is_forced: false,
    skips_promotion: false,
    ...wanted,
    epoch: Math.max(decision.epoch + 1, wanted.epoch ?? 0),
    phase: "waiting",
    started_at: isoTime(now),
    attempt: 0,
    error: null,
  };
  return {
    ...decision,
    change,
    history: historyOf(decision),
    // The cluster that a restore has replaced never had the data, so it is no cluster to return to.
    previous: decision.cluster_id === null && decision.restored_from !== undefined ? null : decision.previous,
    refusal: undefined,
    restored_from: undefined,
    stuck_in: decision.cluster_id === null ? decision.stuck_in : null,
  };
}

/** Only allowed while the old cluster is still named, because a promotion cannot be undone. */
export function cancelled(decision: Changing): ActiveDecision {
  return { ...decision, change: null };
}

/** Starts the next attempt to promote. Only allowed once the old leases have ended. */
export function attempted(decision: Changing): Changing {
  const { change } = decision;
  return {
    ...inNextEpoch(decision),
    cluster_id: null,
    change: { ...change, phase: "promoting", attempt: change.attempt + 1 },
  };
}

export function failed({ change, ...decision }: Changing, error: string): Changing {
  return { ...decision, stuck_in: decision.stuck_in ?? change.epoch, change: { ...change, phase: "retrying", error } };
}

/** Only allowed once the old leases have ended. */
export function completed(decision: Changing, leaseMs: DurationMs, now: Millis): ActiveDecision {
  const { change } = decision;
  return {
    ...inNextEpoch(decision),
    cluster_id: change.to,
    lease_ms: leaseMs,
    since: isoTime(now),
    reason: change.reason,
    change: null,
  };
}

/** The new cluster counts as a primary from the first attempt, because a failed promotion may have taken effect. */
function inNextEpoch(decision: Changing): Changing {
  const { cluster_id, previous, change } = decision;
  const history = withPrimaries(historyOf(decision), [cluster_id, change.to], change.epoch);
  return { ...decision, previous: cluster_id ?? previous, epoch: change.epoch, history };
}

/** Returns `present` itself if the backup adds nothing. */
export function restored(present: ActiveDecision, saved: SavedDecision, now: Millis): ActiveDecision {
  // A change that was under way has probably been completed since, and a promotion may be repeated.
  const to = saved.change?.to ?? saved.cluster_id;
  if (to === null) return present;
  const chosen = present.change?.to ?? present.cluster_id;
  const hasReached = (present.change?.epoch ?? present.epoch) >= Math.max(1, saved.epoch);
  const epoch = Math.max(saved.epoch + 1, epochByClock(now));
  const direct = { reason: "a backup was restored", is_forced: true, skips_promotion: true };
  if (chosen === null && hasReached) return present;
  if (chosen !== null && knowsBetter(present, saved, hasReached)) {
    const kept = withSavedPrimaries(present, saved);
    return hasReached ? kept : begun(kept, { ...direct, to: chosen, ...present.change, epoch }, now);
  }
  const skips_promotion = saved.change === null || saved.change.skips_promotion === true;
  // The present primary is added again, because the backup may have it as a readmitted cluster.
  const history = withPrimaries(
    merged(historyOf(present), historyOf(saved)),
    [present.cluster_id ?? chosen],
    present.epoch,
  );
  return { ...begun(present, { ...direct, to, epoch, skips_promotion }, now), restored_from: saved.epoch, history };
}

/** A new federation that has chosen a cluster of its own does not know the primaries of the old one. */
function withSavedPrimaries(present: ActiveDecision, saved: SavedDecision): ActiveDecision {
  // The backup has the same decision, perhaps from before a rename of the clusters.
  if (present.since !== null && present.since === saved.since) return present;
  const own = historyOf(present);
  const history = merged(historyOf(saved), own);
  return isSameHistory(history, own) ? present : { ...present, history };
}

/** A new federation counts its epochs from 1 again, so they alone do not show which decision is the later one. */
function knowsBetter(present: ActiveDecision, saved: SavedDecision, hasReached: boolean): boolean {
  const { cluster_id, epoch, previous, since, change, restored_from } = present;
  // A rename changes the id and perhaps the epoch of a decision, but not its time.
  if (since !== null && since === saved.since) return true;
  if (epoch === saved.epoch && cluster_id === saved.cluster_id) return true;
  if (restored_from !== undefined) return restored_from >= saved.epoch || (change?.epoch ?? epoch) === saved.epoch;
  const isFirstChoice = epoch === 1 && previous === null && change === null;
  if (isFirstChoice) return saved.cluster_id === null && hasReached;
  return hasReached || Date.parse(change?.started_at ?? since ?? "") > Date.parse(saved.since ?? "");
}
