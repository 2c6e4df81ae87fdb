/** After the automatic removal of a dead cluster, only its incident still shows that the service lacks it (INC-14). */
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import type { ClusterId } from "../../base/types.ts";
import type { Fault } from "./records.ts";
import { isOnTrial } from "./trial.ts";

export interface LostCluster {
  readonly namespace: string;
  readonly service: string;
  readonly clusterId: ClusterId;
}

/** The clusters behind a service's outage, each with the end of its own fault. `faults` are those of the incident. */
export function failedClustersOf(outage: Fault, faults: readonly Fault[]): { id: ClusterId; endedAt: number }[] {
  const listed = faults.flatMap(({ kind, namespace, name, services, end }) =>
    kind === "cluster" && namespace === outage.namespace && services.includes(outage.name)
      ? { id: name, endedAt: end?.at ?? Number.POSITIVE_INFINITY }
      : [],
  );
  if (listed.length > 0) return listed;
  // A cluster has no fault of its own while it serves other services, or if the report is full.
  const id = lastClusterOf(outage);
  return id === undefined ? [] : [{ id, endedAt: Number.POSITIVE_INFINITY }];
}

/** The cluster whose failure has left a service without a healthy one. */
export function lastClusterOf({ seen }: Fault): ClusterId | undefined {
  return /^(\S+): /.exec(seen[0]?.detail ?? "")?.[1];
}

/** The clusters that have left the catalog during an outage that still lasts, or have only registered again. */
export function lostClustersOf(faults: readonly Fault[], catalog: Pick<CatalogView, "cluster">): LostCluster[] {
  return faults.flatMap((fault) => {
    const { kind, namespace, name: service, end } = fault;
    if (kind !== "service" || namespace === null || end !== null) return [];
    return failedClustersOf(fault, faults)
      .filter(({ id }) => {
        const record = catalog.cluster(id)?.record;
        return record?.namespace !== namespace || isOnTrial(record, fault);
      })
      .map(({ id: clusterId }) => ({ namespace, service, clusterId }));
  });
}
