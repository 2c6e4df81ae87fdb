/** Describes the state of a `single_active` service, for the command line and the console. */
import { type Refusal, refused } from "../../base/problem.ts";
import { type ClusterId, DEFAULT_NAMESPACE } from "../../base/types.ts";
import type { ActiveService } from "../active/answers.ts";
import type { ServiceName } from "./lease.ts";

const MOST_NAMED = 5;

export function activeText(active: ActiveService): string {
  const { cluster_id, epoch, change, standby, automatic_failover } = active;
  if (active.lacks_quorum) {
    const last = cluster_id === null ? "" : ` The last one that it knows of is ${cluster_id}, in epoch ${epoch}.`;
    return `This region cannot reach a quorum, so it cannot tell which cluster is active.${last}`;
  }
  const state = cluster_id === null ? "No cluster is active." : `${cluster_id} is active, in epoch ${epoch}.`;
  if (change?.error) return `${state} The promotion of ${change.to} has failed, and is repeated: ${change.error}`;
  if (change) return `${state} ${change.to} is taking over: ${change.reason}`;
  if (cluster_id === null) return [state, ...readmissionText(active)].join(" ");
  const none = active.former_primaries?.length ? "No cluster can take over." : "No standby is healthy.";
  const next = standby === null ? none : `The standby is ${standby}.`;
  return [state, next, ...(automatic_failover ? [] : ["Automatic failover is off."]), ...readmissionText(active)].join(
    " ",
  );
}

/** Returns one text that names the clusters that wait for their readmission, or none. */
export function readmissionText(active: ActiveService): string[] {
  const { former_primaries: former = [] } = active;
  const [first] = former;
  if (first === undefined) return [];
  const more = former.length > MOST_NAMED ? ` and ${former.length - MOST_NAMED} more` : "";
  const state =
    former.length === 1
      ? `${first} counts as a former primary, so it is no standby. Once it`
      : `${former.slice(0, MOST_NAMED).join(", ")}${more} count as former primaries, so they are no standbys. Once one`;
  return [
    `${state} replicates from the new primary, run ${readmitCommandFor(active, former.length === 1 ? first : "CLUSTER")}.`,
  ];
}

export function formerPrimaryRefusal(name: ServiceName, cluster: ClusterId): Refusal {
  const detail = `${cluster} counts as a former primary of ${name.service} and may lack later writes, so nothing was changed. Once it has the current data, run ${readmitCommandFor(name, cluster)}.`;
  return refused(409, "former_primary", detail, { cluster_id: cluster });
}

export function readmitCommandFor({ namespace, service }: ServiceName, cluster: ClusterId): string {
  return `mpreg services readmit ${service} ${cluster}${namespace === DEFAULT_NAMESPACE ? "" : ` --namespace ${namespace}`}`;
}
