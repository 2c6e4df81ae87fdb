/** Applies hypothetical failures, drains and additions to a copy of the catalog. */

import type { ClusterView } from "../common/catalog-view.ts";
import type { Coordinates, Json } from "../common/types.ts";
import { DEFAULT_NAMESPACE } from "../common/types.ts";
import type { Mirror } from "../mirror/index.ts";
import type { ClusterState } from "../wire/catalog.ts";
import { CLUSTER_DEFAULTS } from "../wire/catalog.ts";

export interface AddedCluster {
  readonly clusterId: string;
  readonly region: string;
  readonly coordinates: Coordinates;
  readonly namespace: string | null;
  /** May contain `routing` preferences, like the metadata of a real cluster. */
  readonly metadata?: Json;
  readonly services: readonly {
    readonly name: string;
    readonly version: string | null;
    readonly tags: readonly string[];
    readonly capacity: number | null;
  }[];
}

export interface Supposition {
  /** Ids of hubs, clusters or regions. */
  readonly fail: readonly string[];
  readonly drain: readonly string[];
  readonly add: readonly AddedCluster[];
}

/** Applies the hypothetical changes to `view`. Returns the ids that match no hub, cluster or region. */
export function suppose(view: Mirror, { fail, drain, add }: Supposition): string[] {
  const unknown = [
    ...drain.filter((id) => !take(view, id, "draining")),
    ...fail.filter((id) => !take(view, id, "critical")),
  ];
  // Entries with the same cluster id are merged into one cluster that offers all their services.
  for (const [cluster, ...again] of Map.groupBy(add, ({ clusterId }) => clusterId).values()) {
    if (!cluster) continue;
    const services = [cluster, ...again].flatMap((one) => one.services);
    view.supposeCluster(viewOf(view, { ...cluster, services }));
  }
  return unknown;
}

/**
 * Fails or drains a hub, cluster or region. A region includes its clusters. A hub does not, because other hubs adopt
 * them.
 */
function take(view: Mirror, id: string, state: ClusterState): boolean {
  const hubs = [...view.hubs()].filter(({ hubId, region }) => hubId === id || region === id);
  const clusters = [...view.clusters()].filter(({ record }) => record.clusterId === id || record.region === id);
  if (state === "critical") for (const hub of hubs) view.supposeHub({ ...hub, state: "failed" });
  for (const cluster of clusters) view.supposeCluster({ ...cluster, record: { ...cluster.record, state } });
  return hubs.length + clusters.length > 0;
}

function viewOf(view: Mirror, added: AddedCluster): ClusterView {
  const { clusterId, region, coordinates, namespace, metadata = null, services } = added;
  const home = [...view.hubs()].find((hub) => hub.region === region)?.hubId ?? view.hubId;
  return {
    owner: home,
    vouched: true,
    record: {
      ...CLUSTER_DEFAULTS,
      clusterId,
      homeHub: home,
      region,
      coordinates,
      services: services.map((service) => ({ ...service, weight: 1, load: 0, healthy: true, demand: 0 })),
      namespace: namespace ?? DEFAULT_NAMESPACE,
      metadata,
      reason: "supposed",
    },
  };
}
