/** Describes the state of a `single_active` service, for the command line and the console. */
import type { ActiveService } from "../active/answers.ts";

export function activeText(active: ActiveService): string {
  const { cluster_id, epoch, change, standby, automatic_failover } = active;
  if (active.lacks_quorum) {
    const last = cluster_id === null ? "" : ` The last one that it knows of is ${cluster_id}, in epoch ${epoch}.`;
    return `This region cannot reach a quorum, so it cannot tell which cluster is active.${last}`;
  }
  const state = cluster_id === null ? "No cluster is active." : `${cluster_id} is active, in epoch ${epoch}.`;
  if (change?.error) return `${state} The promotion of ${change.to} has failed, and is repeated: ${change.error}`;
  if (change) return `${state} ${change.to} is taking over: ${change.reason}`;
  if (cluster_id === null) return state;
  const next = standby === null ? "No standby is healthy." : `The standby is ${standby}.`;
  return `${state} ${next}${automatic_failover ? "" : " Automatic failover is off."}`;
}
