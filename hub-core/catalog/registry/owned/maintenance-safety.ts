/** Checks whether the other clusters can carry a cluster's load during its maintenance. */

import { labelOf } from "../../../base/cluster-labels.ts";
import type { CatalogView, ClusterView } from "../../../base/machine/catalog-view.ts";
import { declaredRestrictions, unmetRestrictions } from "../../../base/restrictions.ts";
import type { ClusterId, Millis } from "../../../base/types.ts";
import type { OfferedService } from "../../../base/wire/catalog.ts";
import type { Period } from "../../../base/wire/decisions.ts";
import { clustersServing } from "../../view/service-health.ts";
import { decisionsOf } from "../conversion/records.ts";
import { isOpen, windowsOf } from "../model/windows.ts";
import { carries } from "./owned-cluster.ts";

export interface Shortfall {
  readonly service: string;
  /** Set if only the visits with this filter would lack a cluster. */
  readonly filter?: string;
  /** Total demand and remaining capacity, both in concurrent requests. */
  readonly demand: number;
  readonly capacity: number;
}

export type Withheld = (namespace: string, service: string) => readonly ClusterId[];

/** For each filter in use, the clusters that may get its visits, whatever their state is. */
export type Filtered = (
  namespace: string,
  service: string,
) => readonly { readonly filter: string; readonly clusters: readonly ClusterId[] }[];

export interface Assessment {
  /** The services that would lack capacity, including those that no other cluster offers. */
  readonly shortfalls: Shortfall[];
  /** Sentences about the clients whose restrictions no other cluster would meet. */
  readonly warnings: string[];
}

/**
 * `reported` is the cluster's latest number of requests in flight, because the published one can be minutes old (REG-99).
 * `withheld` names the clusters of a service from which a rollout, a split or a verdict keeps clients. They substitute only
 * for each other.
 */
export function assessWindow(
  catalog: CatalogView,
  clusterId: ClusterId,
  window: Period,
  reported?: number,
  { withheld, filtered }: { readonly withheld?: Withheld | undefined; readonly filtered?: Filtered | undefined } = {},
): Assessment {
  const found: Assessment = { shortfalls: [], warnings: [] };
  const leaving = catalog.cluster(clusterId);
  if (!leaving) return found;
  const { namespace, services, inFlight } = leaving.record;
  for (const { name } of services) {
    const held = new Set(withheld?.(namespace, name));
    const expected = clustersServing(catalog, namespace, name).filter(
      (other) => other !== leaving && isExpected(other, name, window.startsAt),
    );
    const serving = expected.filter(({ record }) => held.has(clusterId) || !held.has(record.clusterId));
    // A cluster with an overlapping window may still serve now, so the others will get its load too.
    const demand = serving
      .filter(({ record }) => carries(record.state))
      .reduce(
        (sum, other) => sum + (demandOn(other, name) ?? other.record.inFlight),
        demandOn(leaving, name) ?? reported ?? inFlight,
      );
    const phases = remainingDuring(window, serving);
    const capacityOf = (others: readonly ClusterView[]): number =>
      others.reduce((sum, other) => sum + (offered(other, name)?.capacity ?? Number.POSITIVE_INFINITY), 0);
    const capacity = Math.min(...phases.map(capacityOf));
    if (demand > capacity || phases.some((others) => others.length === 0))
      found.shortfalls.push({ service: name, demand: Math.ceil(demand), capacity });
    else if (isExpected(leaving, name, window.startsAt)) {
      const stranded = filtered?.(namespace, name).find(({ clusters }) => {
        const allowed = new Set(clusters);
        const others = expected.filter(({ record }) => allowed.has(record.clusterId));
        return allowed.has(clusterId) && remainingDuring(window, others).some((left) => left.length === 0);
      });
      if (stranded)
        found.shortfalls.push({ service: name, filter: stranded.filter, demand: Math.ceil(demand), capacity: 0 });
    }
    const metBy = (cluster: ClusterView): string[] => restrictionsMet(cluster, name);
    const unmet = new Set(phases.flatMap((others) => unmetRestrictions(metBy(leaving), others, metBy)));
    if (unmet.size > 0)
      found.warnings.push(
        `During the window, clients of ${name} get no cluster if they require ${[...unmet].join(", or ")}.`,
      );
  }
  return found;
}

/** Bounds the work for a service with thousands of windows. */
const MAX_PHASES = 32;

/** Divides the window where other windows begin, and returns the clusters that serve throughout each part. */
function remainingDuring(window: Period, clusters: readonly ClusterView[]): ClusterView[][] {
  const planned = clusters.map(({ record }) => windowsOf(decisionsOf(record).window));
  const inside = planned.flat().flatMap(({ startsAt }) => (isOpen(window, startsAt) ? startsAt : []));
  const all = [...new Set([window.startsAt, ...inside])].sort((a, b) => a - b);
  const starts = all.filter((_, i) => i % Math.ceil(all.length / MAX_PHASES) === 0);
  return starts.map((startsAt, phase) => {
    const part = { startsAt, endsAt: starts[phase + 1] ?? window.endsAt };
    return clusters.filter((_, i) => !planned[i]?.some((other) => overlaps(other, part)));
  });
}

export function overlaps(a: Period, b: Period): boolean {
  return a.startsAt < b.endsAt && b.startsAt < a.endsAt;
}

/** An application may be stopped during its window, so its health does not count if that window ends in time. */
function isExpected(cluster: ClusterView, service: string, at: Millis): boolean {
  const { state, draining, maintenance, extension } = cluster.record;
  if (!cluster.vouched || draining) return false;
  if (state === "maintenance" && maintenance && maintenance.endsAt <= at) return true;
  return carries(extension.healthInWindow?.state ?? state) && offered(cluster, service)?.healthy === true;
}

function restrictionsMet(cluster: ClusterView, service: string): string[] {
  const { record } = cluster;
  const declared = declaredRestrictions(offered(cluster, service) ?? {}, (name) => labelOf(record, name));
  return [...declared, `region ${record.region}`];
}

function offered({ record }: ClusterView, service: string): OfferedService | undefined {
  return record.services.find(({ name }) => name === service);
}

/** Returns the concurrent requests of a service: load × capacity, or null if it has no capacity. */
function demandOn(cluster: ClusterView, service: string): number | null {
  const entry = offered(cluster, service);
  if (!entry) return 0;
  if (entry.capacity === null) return null;
  return Math.max(entry.load, cluster.record.load) * entry.capacity;
}
