/** Checks whether the other clusters can carry a cluster's load during its maintenance. */
import type { CatalogView, ClusterView } from "../../../base/machine/catalog-view.ts";
import type { ClusterId, Millis } from "../../../base/types.ts";
import type { OfferedService } from "../../../base/wire/catalog.ts";
import { clustersServing } from "../../view/service-health.ts";
import { carries } from "./owned-cluster.ts";

export interface Shortfall {
  readonly service: string;
  /** Total demand and remaining capacity, both in concurrent requests. */
  readonly demand: number;
  readonly capacity: number;
}

export type Withheld = (namespace: string, service: string) => readonly ClusterId[];

export interface Window {
  readonly startsAt: Millis;
  readonly endsAt: Millis;
}

/**
 * Returns the services that would lack capacity, including those that no other cluster offers. `reported` is the cluster's
 * latest number of requests in flight, because the published one can be minutes old (REG-99). `withheld`
 * names the clusters of a service whose version a rollout has stopped or replaced. They stand in only for each other.
 */
export function shortfalls(
  catalog: CatalogView,
  clusterId: ClusterId,
  window: Window,
  reported?: number,
  withheld?: Withheld,
): Shortfall[] {
  const leaving = catalog.cluster(clusterId);
  if (!leaving) return [];
  const inFlight = reported ?? leaving.record.inFlight;
  return leaving.record.services.flatMap(({ name }): Shortfall[] => {
    const held = new Set(withheld?.(leaving.record.namespace, name));
    const offering = clustersServing(catalog, leaving.record.namespace, name).filter(
      ({ record }) => held.has(clusterId) || !held.has(record.clusterId),
    );
    const serving = offering.filter((other) => other !== leaving && serves(other, name));
    const others = serving.filter(({ record }) => !overlaps(record.maintenance, window));
    if (others.some((other) => offered(other, name)?.capacity === null)) return [];
    const capacity = others.reduce((sum, other) => sum + (offered(other, name)?.capacity ?? 0), 0);
    // A cluster with an overlapping window still serves now, so the others will get its load too.
    const demand = serving.reduce(
      (sum, other) => sum + (demandOn(other, name) ?? other.record.inFlight),
      demandOn(leaving, name) ?? inFlight,
    );
    return others.length === 0 || demand > capacity ? [{ service: name, demand: Math.ceil(demand), capacity }] : [];
  });
}

function overlaps(planned: Window | null, window: Window): boolean {
  return planned !== null && planned.startsAt < window.endsAt && window.startsAt < planned.endsAt;
}

function serves({ record, vouched }: ClusterView, service: string): boolean {
  return vouched && carries(record.state) && record.services.some((s) => s.name === service && s.healthy);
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
