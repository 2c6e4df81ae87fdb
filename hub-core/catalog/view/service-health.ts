/** Determines from the catalog which clusters can serve a service. */
import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";

export function clustersServing(
  catalog: Pick<CatalogView, "clustersOffering">,
  namespace: string,
  service: string,
): ClusterView[] {
  return [...catalog.clustersOffering(service)].filter(({ record }) => record.namespace === namespace);
}

/** A cluster whose hub is gone counts with its last state, because it still gets requests. */
export function isHealthy({ record }: ClusterView, service: string): boolean {
  const isInService = record.state === "passing" || record.state === "warning";
  return isInService && record.services.some(({ name, healthy }) => name === service && healthy);
}
