/** The clusters that can become active, and their health as the catalog shows it. */

import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";
import { isTunnel, isTunnelled } from "../../base/network/endpoint-address.ts";
import type { ClusterId, Millis } from "../../base/types.ts";
import type { ClusterRecord } from "../../base/wire/catalog.ts";
import { tierOf } from "../../catalog/routing/index.ts";
import { clustersServing, isHealthy } from "../../catalog/view/service-health.ts";
import type { DeclaredService } from "../declaration/declaration.ts";
import { type Designation, formerPrimariesOf } from "./history.ts";

export interface ActiveCandidate {
  readonly id: ClusterId;
  readonly priority: number;
  readonly isDeclared: boolean;
  /** Completes "The cluster …". It is null for a healthy one. */
  readonly fault: string | null;
  /** True if the fault may only mean that the cluster's agent or tunnel is not connected. */
  readonly isSilent: boolean;
  /** As in the cluster's record. */
  readonly reportsReadiness: boolean | null;
  /** The URLs of its endpoints, except those of tunnels, which are the same for all clusters. */
  readonly addresses: readonly string[];
  /** Null if it is not registered. */
  readonly record: Pick<ClusterRecord, "heldSince" | "registeredAt" | "ttlMs" | "healthCheck"> | null;
  /** True if it waits for its readmission. */
  readonly isFormerPrimary: boolean;
}

export const UNCONFIRMED = "has no hub that can check it";
export const UNREGISTERED = "is not registered";

/** In the order of preference, which is by priority, then as in the sites file, and then by id. */
export function candidatesOf(
  catalog: Pick<CatalogView, "clustersOffering">,
  namespace: string,
  service: DeclaredService,
  designation: Designation,
): ActiveCandidate[] {
  const views = new Map(clustersServing(catalog, namespace, service.name).map((view) => [view.record.clusterId, view]));
  const declared = new Map(service.clusters.map((cluster) => [cluster.id, cluster]));
  const ids = [...new Set([...declared.keys(), ...[...views.keys()].sort()])];
  const former = new Set(awaitingReadmission(service, designation, ids));
  return ids
    .map((id) => {
      const view = views.get(id);
      const entry = declared.get(id);
      const priority = entry || !view ? (entry?.priority ?? 0) : tierOf(view);
      const isDeclared = entry !== undefined;
      const fault = faultOf(view, service.name);
      const isSilent = fault !== null && !isDeclared && (!view || lacksAgent(view));
      const reportsReadiness = isDeclared ? null : (view?.record.reportsReadiness ?? null);
      const addresses = (view?.record ?? entry)?.endpoints.flatMap(({ url }) => (isTunnel(url) ? [] : url)) ?? [];
      return {
        id,
        priority,
        isDeclared,
        fault,
        isSilent,
        reportsReadiness,
        addresses,
        record: view?.record ?? null,
        isFormerPrimary: former.has(id),
      };
    })
    .sort((a, b) => a.priority - b.priority);
}

/** Returns undefined for a service without a promotion, whose clusters are assumed to share their data. */
export function awaitingReadmission(
  service: DeclaredService,
  designation: Designation,
  clusters: readonly ClusterId[],
): ClusterId[] | undefined {
  return service.promotion && formerPrimariesOf(designation, clusters, declaredIdsOf(service));
}

export function declaredIdsOf({ clusters }: DeclaredService): ClusterId[] {
  return clusters.map(({ id }) => id);
}

/**
 * The clusters that are other servers than the primary, which still worked at `aliveAt`. A cluster that registered later
 * may be the primary's server with a new id and address.
 */
export function peersOf(
  candidates: readonly ActiveCandidate[],
  primary: ActiveCandidate,
  aliveAt: Millis,
): ClusterId[] {
  const isElsewhere = ({ addresses }: ActiveCandidate): boolean =>
    !addresses.some((url) => primary.addresses.includes(url));
  const isEarlier = ({ record }: ActiveCandidate): boolean =>
    (record?.heldSince || record?.registeredAt || 0) <= aliveAt;
  return candidates
    .filter((each) => each.id !== primary.id && isElsewhere(each) && isEarlier(each))
    .map(({ id }) => id);
}

/** The cluster with which a service starts. Its health does not matter, because it holds the data. */
export function firstChoiceOf(candidates: readonly ActiveCandidate[]): ActiveCandidate | undefined {
  return candidates.find(({ isFormerPrimary }) => !isFormerPrimary);
}

export function faultIn(candidates: readonly ActiveCandidate[], id: ClusterId): string | null {
  const candidate = candidates.find((each) => each.id === id);
  return candidate ? candidate.fault : UNREGISTERED;
}

/** The clusters that an automatic change may choose, in the order of preference. */
export function standbysOf(candidates: readonly ActiveCandidate[], active: ClusterId | null): ClusterId[] {
  return candidates.flatMap(({ id, fault, isFormerPrimary }) =>
    id !== active && fault === null && !isFormerPrimary ? id : [],
  );
}

export function standbyOf(candidates: readonly ActiveCandidate[], active: ClusterId | null): ClusterId | null {
  return standbysOf(candidates, active)[0] ?? null;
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
