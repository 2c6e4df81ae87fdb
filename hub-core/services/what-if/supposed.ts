/** Applies hypothetical changes to a copy of the catalog, and to the policy. */

import type { Splits } from "../../base/config/index.ts";
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import { greatCircleKm } from "../../base/network/great-circle.ts";
import { answered, type Reply, refused } from "../../base/problem.ts";
import { type ClusterId, type Coordinates, DEFAULT_NAMESPACE, type HubId, type Json } from "../../base/types.ts";
import { CLUSTER_DEFAULTS, type ClusterRecord, type ClusterState, packedCluster } from "../../base/wire/catalog.ts";
import { clustersServing } from "../../catalog/view/service-health.ts";
import type { ServiceName } from "../active/lease.ts";
import { serviceKey } from "../active/lease.ts";
import { formerPrimaryRefusal } from "../active/text.ts";
import type { CatalogCopy } from "./copy.ts";
import { type Active, type Policy, policyOf } from "./policy.ts";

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
  /** Clusters that return from a drain or from maintenance. They are assumed to pass their checks. */
  readonly undrain?: readonly ClusterId[];
  readonly add: readonly AddedCluster[];
  /** Clusters that cease to exist. Unknown ones are ignored. */
  readonly remove?: readonly ClusterId[];
  /** Clusters that are registered like this. Those that exist keep their state and their load. */
  readonly put?: readonly ClusterRecord[];
  /** Hubs, or the regions of hubs, that hand their clusters to other hubs. The clusters keep their clients. */
  readonly drainHubs?: readonly string[];
  /** A new value of the setting `routing.splits`. */
  readonly splits?: Splits | undefined;
  readonly promote?: Promotion | undefined;
  /** Replaces the `single_active` services of one namespace. */
  readonly singleActive?: { readonly namespace: string; readonly services: readonly Active[] };
}

interface Promotion extends ServiceName {
  readonly clusterId: ClusterId;
}

/** Applies the hypothetical changes to `view`. Returns the policy after them. */
export function suppose(view: CatalogCopy, policy: Policy, supposition: Supposition): Reply<Policy> {
  const { fail, drain, undrain = [], add, remove = [], put = [], drainHubs = [], promote, singleActive } = supposition;
  const unknown = [
    ...drainHubs.filter((id) => !drainHub(view, id)),
    ...undrain.filter((id) => !giveBack(view, id)),
    ...drain.filter((id) => !take(view, id, "draining")),
    ...fail.filter((id) => !take(view, id, "critical")),
  ];
  if (unknown.length > 0)
    return refused(422, "id_unknown", `no hub, cluster or region is named ${unknown.join(", ")}`, { unknown });
  // Entries with the same cluster id are merged into one cluster that offers all their services.
  for (const [cluster, ...again] of Map.groupBy(add, ({ clusterId }) => clusterId).values()) {
    if (!cluster) continue;
    const services = [cluster, ...again].flatMap((one) => one.services);
    view.putCluster(viewOf(view, { ...cluster, services }));
  }
  for (const id of remove) {
    const cluster = view.cluster(id);
    if (cluster) view.putCluster({ ...cluster, record: packedCluster.pack(cluster.record, { state: "draining" }) });
  }
  for (const record of put) view.putCluster(replaced(view, record));
  // A canary does not depend on the setting.
  const canaries = Object.fromEntries(Object.entries(policy.splits).filter(([, [arm]]) => arm?.canary));
  const splits = supposition.splits ? { ...supposition.splits, ...canaries } : policy.splits;
  const kept = [...policy.actives.values()].filter(({ namespace }) => namespace !== singleActive?.namespace);
  const changed = policyOf(splits, [...kept, ...(singleActive?.services ?? [])], policy.visitors);
  return promote ? promoted(view, changed, promote) : answered(changed);
}

function promoted(view: CatalogCopy, policy: Policy, promotion: Promotion): Reply<Policy> {
  const { namespace, service, clusterId } = promotion;
  const key = serviceKey(promotion);
  const active = policy.actives.get(key);
  if (!active) {
    const detail = `the namespace ${namespace} has no service ${service} with failover: single_active`;
    return refused(422, "not_single_active", detail);
  }
  if (!clustersServing(view, namespace, service).some(({ record }) => record.clusterId === clusterId))
    return refused(422, "id_unknown", `no cluster of ${service} is named ${clusterId}`, { unknown: [clusterId] });
  if (active.former_primaries?.includes(clusterId) && clusterId !== active.returnable)
    return formerPrimaryRefusal(promotion, clusterId);
  // The result shows the promotion itself, and not an automatic change that might follow it.
  const actives = new Map(policy.actives).set(key, { ...active, cluster_id: clusterId, automatic_failover: false });
  return answered({ ...policy, actives });
}

function drainHub(view: CatalogCopy, id: string): boolean {
  const hubs = [...view.hubs()].filter(({ hubId, region }) => hubId === id || region === id);
  for (const hub of hubs) view.putHub({ ...hub, record: hub.record && { ...hub.record, draining: true } });
  return hubs.length > 0;
}

/**
 * Fails or drains a hub, cluster or region. A region includes its clusters. A hub does not, because other hubs adopt
 * them.
 */
function take(view: CatalogCopy, id: string, state: ClusterState): boolean {
  const hubs = [...view.hubs()].filter(({ hubId, region }) => hubId === id || region === id);
  const clusters = [...view.clusters()].filter(({ record }) => record.clusterId === id || record.region === id);
  if (state === "critical") for (const hub of hubs) view.putHub({ ...hub, state: "failed" });
  for (const cluster of clusters)
    view.putCluster({ ...cluster, record: packedCluster.pack(cluster.record, { state }) });
  return hubs.length + clusters.length > 0;
}

function giveBack(view: CatalogCopy, id: ClusterId): boolean {
  const cluster = view.cluster(id);
  if (!cluster) return false;
  const { record } = cluster;
  if (record.state === "draining" || record.state === "maintenance")
    view.putCluster({ ...cluster, record: packedCluster.pack(record, { state: "passing", maintenance: null }) });
  return true;
}

function replaced(view: CatalogCopy, record: ClusterRecord): ClusterView {
  const present = view.cluster(record.clusterId);
  const owner = homeOf(view, record.region);
  if (!present) return { owner, vouched: true, record };
  const { state, load, checkRttMs, services: before } = present.record;
  const services = record.services.map((service) => ({ ...service, load: before[0]?.load ?? 0 }));
  const hasMoved = greatCircleKm(present.record.coordinates, record.coordinates) > 1;
  const kept = { ...record, state, load, services, checkRttMs: hasMoved ? null : checkRttMs };
  return { owner: hasMoved ? owner : present.owner, vouched: true, record: kept };
}

function homeOf(view: CatalogCopy, region: string): HubId {
  return [...view.hubs()].find((hub) => hub.region === region)?.hubId ?? view.self.hubId;
}

function viewOf(view: CatalogCopy, added: AddedCluster): ClusterView {
  const { clusterId, region, coordinates, namespace, metadata = null, services } = added;
  const home = homeOf(view, region);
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
