/** The clusters that can become active, and their health as the catalog shows it. */

import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";
import { isTunnelled } from "../../base/network/endpoint-address.ts";
import type { ClusterId } from "../../base/types.ts";
import { tierOf } from "../../catalog/routing/index.ts";
import { clustersServing, isHealthy } from "../../catalog/view/service-health.ts";
import type { DeclaredService } from "../declaration/declaration.ts";

export interface Candidate {
  readonly id: ClusterId;
  readonly priority: number;
  readonly isDeclared: boolean;
  /** Completes "The cluster …". It is null for a healthy one. */
  readonly fault: string | null;
  /** True if the fault may only mean that the cluster's agent or tunnel is not connected. */
  readonly isSilent: boolean;
  /** As in the cluster's record. */
  readonly reportsReadiness: boolean | null;
}

export const UNCONFIRMED = "has no hub that can check it";
export const UNREGISTERED = "is not registered";

/** In the order of preference, which is by priority, then as in the sites file, and then by id. */
export function candidatesOf(
  catalog: Pick<CatalogView, "clustersOffering">,
  namespace: string,
  service: DeclaredService,
): Candidate[] {
  const views = new Map(clustersServing(catalog, namespace, service.name).map((view) => [view.record.clusterId, view]));
  const declared = new Map(service.clusters.map((cluster) => [cluster.id, cluster]));
  return [...new Set([...declared.keys(), ...[...views.keys()].sort()])]
    .map((id) => {
      const [view, entry] = [views.get(id), declared.get(id)];
      const priority = entry || !view ? (entry?.priority ?? 0) : tierOf(view);
      const [isDeclared, fault] = [entry !== undefined, faultOf(view, service.name)];
      const isSilent = fault !== null && !isDeclared && (!view || lacksAgent(view));
      const reportsReadiness = isDeclared ? null : (view?.record.reportsReadiness ?? null);
      return { id, priority, isDeclared, fault, isSilent, reportsReadiness };
    })
    .sort((a, b) => a.priority - b.priority);
}

export function faultIn(candidates: readonly Candidate[], id: ClusterId): string | null {
  const candidate = candidates.find((each) => each.id === id);
  return candidate ? candidate.fault : UNREGISTERED;
}

export function standbyOf(candidates: readonly Candidate[], active: ClusterId | null): ClusterId | null {
  return candidates.find(({ id, fault }) => id !== active && fault === null)?.id ?? null;
}

function faultOf(view: ClusterView | undefined, service: string): string | null {
  if (!view) return UNREGISTERED;
  if (isHealthy(view, service)) return view.vouched ? null : UNCONFIRMED;
  const { state } = view.record;
  if (state === "passing" || state === "warning") return "reports the service as unhealthy";
  return { critical: "is failing", draining: "is drained", maintenance: "is in maintenance" }[state];
}

function lacksAgent({ record, vouched }: ClusterView): boolean {
  if (record.ttlMs === null || record.state === "draining" || record.state === "maintenance") return false;
  return !vouched || (record.cause === "heartbeat" && !record.checkFailure) || isTunnelled(record);
}
