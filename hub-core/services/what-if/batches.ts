/** Divides a simulation into batches of services, so that only a part of a large catalog is decoded at a time. */
import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";
import { type Pace, READING } from "./pace.ts";
import type { Supposition } from "./supposed.ts";

/** A batch ends with the service that takes it beyond this number of clusters. */
const BATCH_CLUSTERS = 1_024;

export interface Survey {
  /** The clusters that the supposition concerns. */
  readonly named: readonly ClusterView[];
  /** The number of clusters of each service. */
  readonly sizes: ReadonlyMap<string, number>;
  /** The number of clusters of each hub. The hubs' records in a mirror lack it. */
  readonly owned: ReadonlyMap<string, number>;
}

export interface Batch {
  readonly services: Set<string>;
  /** The batch's fraction of all work. */
  share: number;
}

export function* survey(catalog: CatalogView, supposition: Supposition, pace: Pace): Generator<void, Survey> {
  const { fail, drain, undrain = [], remove = [], put = [], promote } = supposition;
  const ids = new Set([...fail, ...drain, ...undrain, ...remove]);
  for (const { clusterId } of promote ? [promote, ...put] : put) ids.add(clusterId);
  const regions = new Set([...fail, ...drain]);
  const named: ClusterView[] = [];
  const sizes = new Map<string, number>();
  const owned = new Map<string, number>();
  for (const cluster of catalog.clusters()) {
    owned.set(cluster.owner, (owned.get(cluster.owner) ?? 0) + 1);
    const { clusterId, region, services } = cluster.record;
    if (ids.has(clusterId) || regions.has(region)) named.push(cluster);
    for (const { name } of services) sizes.set(name, (sizes.get(name) ?? 0) + 1);
    yield* pace.did(READING);
  }
  return { named, sizes, owned };
}

/** Services do not affect each other, because each has its own capacity. There is always at least one batch. */
export function batchesOf(services: readonly string[], sizes: Survey["sizes"]): Batch[] {
  const sizeOf = (service: string): number => sizes.get(service) ?? 1;
  const total = services.reduce((sum, service) => sum + sizeOf(service), 0);
  let batch: Batch = { services: new Set(), share: 0 };
  const batches = [batch];
  for (const service of services) {
    if (batch.share * total > BATCH_CLUSTERS) {
      batch = { services: new Set(), share: 0 };
      batches.push(batch);
    }
    batch.services.add(service);
    batch.share += sizeOf(service) / total;
  }
  return batches;
}

export function clustersIn({ services }: Batch, catalog: CatalogView): ClusterView[] {
  const offering = [...services].flatMap((service) => [...catalog.clustersOffering(service)]);
  return [...new Map(offering.map((cluster) => [cluster.record.clusterId, cluster])).values()];
}
