/** Reads the catalog as Consul's instances and nodes. */
import type { ClusterView } from "../../../../hub-core/base/machine/catalog-view.ts";
import type { Coordinates } from "../../../../hub-core/base/types.ts";
import type { ClusterRecord } from "../../../../hub-core/base/wire/catalog.ts";
import type { Mirror } from "../../../../hub-core/catalog/mirror/index.ts";
import { clusterAnswer } from "../../../../hub-core/catalog/registry/index.ts";
import { nextTurn } from "../../../../lib/waits.ts";
import { listClusters } from "../../../../workers/edge/handlers/catalog/clusters/index.ts";
import {
  type Check,
  type Cluster,
  type ConsulNode,
  type Instance,
  instancesOf,
  NODE_ALIVE,
} from "../../formats/index.ts";
import { type ConsulCall, homeOf } from "../call.ts";
import type { Admissions } from "./admissions.ts";

export interface Selection {
  readonly service?: string;
  readonly region?: string;
}

export interface CatalogNode {
  readonly node: ConsulNode;
  readonly coordinates: Coordinates;
  readonly isAlive: boolean;
  readonly checks: readonly Check[];
  readonly instances: readonly Instance[];
}

const PAGE_CLUSTERS = 1_000;
/** Typical length of a cluster as JSON, from which the size of a read of the mirror is estimated. */
const CLUSTER_LENGTH = 1_000;

export function isSelected(record: ClusterRecord, namespace: string, { service, region }: Selection): boolean {
  return (
    record.namespace === namespace &&
    (region === undefined || record.region === region) &&
    record.services.some(({ name }) => isNamed(name, service))
  );
}

/** Consul finds a service in any letter case. */
function isNamed(name: string, wanted: string | undefined): boolean {
  return wanted === undefined || (name.length === wanted.length && name.toLowerCase() === wanted.toLowerCase());
}

/** Yields the selected service instances of the mirror, or of a hub if it is null. They may be the whole catalog. */
export async function* eachInstance(
  call: ConsulCall,
  mirror: Mirror | null,
  selection: Selection,
): AsyncGenerator<Instance> {
  const isOfService = ({ service }: Instance): boolean => isNamed(service.name, selection.service);
  for await (const page of mirror ? pagesOfMirror(call, mirror, selection) : pagesOfHub(call, selection))
    yield* page.flatMap(instancesOf).filter(isOfService);
}

function clustersOf(mirror: Mirror, service: string | undefined): Iterable<ClusterView> {
  if (service === undefined) return mirror.snapshot();
  const views = [...mirror.services()]
    .filter((name) => isNamed(name, service))
    .flatMap((name) => [...mirror.clustersOffering(name)]);
  // A cluster may offer two spellings.
  return new Map(views.map((view) => [view.record.clusterId, view])).values();
}

async function* pagesOfMirror(
  { api, namespace }: ConsulCall,
  mirror: Mirror,
  selection: Selection,
): AsyncGenerator<Cluster[]> {
  const now = Date.now();
  let page: Cluster[] = [];
  let scanned = 0;
  for (const view of clustersOf(mirror, selection.service)) {
    if (isSelected(view.record, namespace, selection)) page.push(clusterAnswer(view, now, "whole"));
    if (++scanned % PAGE_CLUSTERS > 0) continue;
    yield page;
    page = [];
    await api.reads.expect(scanned * CLUSTER_LENGTH);
    // Let the isolate serve other requests during a long scan.
    await nextTurn();
  }
  yield page;
}

/** A hub finds only the exact spelling of a service. The other clusters are read only if that one does not exist. */
async function* pagesOfHub(call: ConsulCall, selection: Selection): AsyncGenerator<readonly Cluster[]> {
  const { api, namespace } = call;
  const { service, ...anyService } = selection;
  const query = { ...selection, namespace, limit: String(PAGE_CLUSTERS) };
  for (let cursor: string | undefined; ;) {
    const { clusters, next_cursor } = await api.page(listClusters, { query: { ...query, cursor } });
    if (service !== undefined && cursor === undefined && clusters.length === 0 && next_cursor === null) {
      yield* pagesOfHub(call, anyService);
      return;
    }
    yield clusters;
    if (next_cursor === null) return;
    cursor = next_cursor;
  }
}

/** Sorted by node and service id, as in Consul. The cluster's id makes the order the same at every edge. */
export async function listInstances(
  call: ConsulCall,
  mirror: Mirror | null,
  selection: Selection,
): Promise<Instance[]> {
  const instances: Instance[] = [];
  for await (const instance of eachInstance(call, mirror, selection)) instances.push(instance);
  return sortedBy(instances, ({ node, service, cluster }) => `${node.name}\0${service.id}\0${cluster.cluster_id}`);
}

export function sortedBy<T>(items: readonly T[], keyOf: (item: T) => string): T[] {
  return items.toSorted((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
}

/** Lists the datacenter's nodes that run at least one service, plus the caller's own node. */
export async function nodesOf(
  call: ConsulCall,
  mirror: Mirror | null,
  admissions: Admissions | null = null,
): Promise<CatalogNode[]> {
  const listed = await listInstances(call, mirror, { region: call.datacenter });
  const all = admissions ? await admissions.mark(listed) : listed;
  const byNode = Map.groupBy(all, ({ node }) => node.name);
  const nodes = [...byNode.values()].map((instances): CatalogNode => {
    // Hubs track liveness per service, not per node. Treat the node as alive if any of its services is.
    const witness = instances.find(({ nodeChecks }) => nodeChecks.at(-1)?.status !== "critical");
    const { node, cluster, nodeChecks } = witness ?? (instances[0] as Instance);
    return { node, coordinates: cluster.coordinates, isAlive: witness !== undefined, checks: nodeChecks, instances };
  });
  if (call.node.datacenter === call.datacenter && !byNode.has(call.node.name))
    nodes.push({ node: call.node, coordinates: homeOf(call), isAlive: true, checks: [NODE_ALIVE], instances: [] });
  return sortedBy(nodes, ({ node }) => node.name);
}
