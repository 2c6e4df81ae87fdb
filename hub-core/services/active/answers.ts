/** The answers about services with `failover: single_active`. None of them contains a secret. */
import type { ClusterId, DurationMs } from "../../base/types.ts";

export const CHANGE_PHASES = ["waiting", "promoting", "retrying"] as const;

export interface ActiveChange {
  readonly to: ClusterId;
  /** `waiting` lasts until the old leases have ended. `retrying` is the pause after a failed promotion. */
  readonly phase: (typeof CHANGE_PHASES)[number];
  readonly is_automatic: boolean;
  readonly reason: string;
  readonly started_at: string;
  /** The number of the current or last attempt to promote, from 1. It is 0 while waiting. */
  readonly attempt: number;
  /** Why the last attempt failed. */
  readonly error: string | null;
}

export interface ActiveService {
  readonly namespace: string;
  readonly service: string;
  /** Null before the first choice, and during a promotion. */
  readonly cluster_id: ClusterId | null;
  /** During a promotion, this is already the epoch of the new cluster. It is 0 before the first choice. */
  readonly epoch: number;
  readonly previous: ClusterId | null;
  /** When and why the cluster became active. */
  readonly since: string | null;
  readonly reason: string;
  readonly change: ActiveChange | null;
  /** Why the last change was cancelled before its promotion could begin. */
  readonly refusal?: string | undefined;
  /** True if the answering hub cannot renew its leases. The other fields are then the last that it knows. */
  readonly lacks_quorum: boolean;
  /** The cluster that an automatic change would choose now. */
  readonly standby: ClusterId | null;
  /** The clusters that are no standbys until they are readmitted, registered ones first. Missing without a promotion. */
  readonly former_primaries?: readonly ClusterId[] | undefined;
  readonly automatic_failover: boolean;
  readonly promotion: { readonly type: "webhook" | "agent"; readonly timeout_ms: DurationMs } | null;
}

export interface ActiveList {
  readonly services: readonly ActiveService[];
  /** A caller that asks again after this time sees every change before its promotion begins. */
  readonly poll_ms: DurationMs;
}

/** An agent's report of its promotion command. */
export interface PromotionResult {
  readonly cluster_id: ClusterId;
  readonly epoch: number;
  /** 0 reports during the phase `waiting` whether the agent has a command. */
  readonly attempt: number;
  /** Null means success. */
  readonly error: string | null;
}

export function awaitsReadiness({ promotion, change, cluster_id, lacks_quorum }: ActiveService): boolean {
  return promotion?.type === "agent" && change?.phase === "waiting" && cluster_id !== null && !lacks_quorum;
}
