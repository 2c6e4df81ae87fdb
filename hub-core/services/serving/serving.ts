/** Computes which clusters would get a host's requests in a given state. Both changes and statuses use this. */
import { standingOf } from "../../base/checks/endpoints.ts";
import type { Splits } from "../../base/config/hub-config.ts";
import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";
import type { ClusterId } from "../../base/types.ts";
import { armsOf, findObstacles, holdOf, isOn, isReplaced, listCandidates } from "../../catalog/routing/index.ts";
import { isHealthy } from "../../catalog/view/service-health.ts";
import type { Site } from "../declaration/declaration.ts";
import { type HostTable, longestPrefix } from "../declaration/hosts.ts";

/** Everything that decides where requests go, as it is or as it would be after a change. */
export interface ServingState {
  readonly catalog: Pick<CatalogView, "clustersOffering">;
  readonly splits: Splits;
  /** Undefined unless the service is `single_active`, and null while no cluster is active. */
  activeOf(namespace: string, service: string): ClusterId | null | undefined;
}

/** One cluster of a service. */
export interface Server {
  readonly id: ClusterId;
  readonly cluster: ClusterView;
  readonly version: string | null;
  readonly isHealthy: boolean;
  readonly isEjected: boolean;
  /** True if it is the first choice of some clients. */
  readonly serves: boolean;
  /** True if its version gets no clients, even while all other clusters are down. */
  readonly isWithheld: boolean;
  /** The decision that keeps clients away. A replaced version serves if nothing else can, and a stopped one if no other exists. */
  readonly hold: "standby" | "stopped" | "replaced" | null;
  /** The state of the canary that sends clients to its version. */
  readonly canary: "running" | "promoted" | null;
}

export function serviceAt(sites: HostTable<Site>, host: string, path: string): string | undefined {
  const site = sites.find(host);
  return site && (longestPrefix(site.paths, path)?.service ?? site.service);
}

/** Applies the router's rules for clients at all places. It leaves out the load, which changes by the second. */
export function serversOf(state: ServingState, namespace: string, service: string): Server[] {
  const candidates = listCandidates(state.catalog, { namespace, service });
  const active = state.activeOf(namespace, service);
  const arms = armsOf(state.splits, namespace, service) ?? [];
  const obstacles = findObstacles(candidates, { arms, active, now: null });
  return candidates.map(({ cluster, offered }, row) => {
    const id = cluster.record.clusterId;
    const arm = arms.find((_, i) => isOn({ arms, arm: i }, offered));
    return {
      id,
      cluster,
      version: offered.version,
      isHealthy: isHealthy(cluster, service),
      isEjected: standingOf(cluster.record, offered) === "ejected",
      serves: obstacles[row] === null,
      isWithheld: obstacles[row] === "stopped" || obstacles[row] === "no_share",
      hold: active !== undefined && id !== active ? "standby" : holdOf(arm, arms),
      canary: arm?.canary && arm.canary !== "stopped" && !isReplaced(arm) ? arm.canary : null,
    };
  });
}

export function isServed(servers: readonly Server[]): boolean {
  return servers.some(({ serves }) => serves);
}

/** The clusters from which a canary, a split or an ejection keeps clients away. */
export function withheldOf(
  catalog: ServingState["catalog"],
  splits: Splits,
  namespace: string,
  service: string,
): ClusterId[] {
  const servers = serversOf({ catalog, splits, activeOf: () => undefined }, namespace, service);
  return servers.flatMap(({ id, hold, isWithheld, isEjected }) => (hold || isWithheld || isEjected ? [id] : []));
}
