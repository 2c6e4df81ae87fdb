/** The router's part in `failover: single_active`. The asker holds the lease, and names its cluster in the question. */
import { type Refusal, refused } from "../../base/problem.ts";
import type { DurationMs } from "../../base/types.ts";

export const NO_ACTIVE_CLUSTER = "no_active_cluster";

/** The lease under which a route was given. */
export interface ActiveAnswer {
  readonly epoch: number;
  /** Counts from before the route was requested. */
  readonly valid_ms: DurationMs;
  readonly is_changing: boolean;
  readonly is_planned: boolean;
  readonly renew_ms: DurationMs;
}

export function noActiveCluster(service: string): Refusal {
  const detail = `${service} has failover: single_active, and no cluster is known to be the active one. A change may be under way, or this edge cannot reach a quorum of regions. Run mpreg sites to see which.`;
  return refused(503, NO_ACTIVE_CLUSTER, detail, { service });
}
