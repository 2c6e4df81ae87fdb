/** Builds the responses of `GET /api/paths` and `GET /api/topology`. */
import type { CatalogView, ClusterView, HubView } from "../../base/machine/catalog-view.ts";
import { covers, type Namespaces } from "../../base/namespaces.ts";
import { answered, type Reply, refused } from "../../base/problem.ts";
import type { Coordinates, HubId, RegionId, Tier } from "../../base/types.ts";
import type { ClusterState, MemberState } from "../../base/wire/catalog.ts";
import { backedUp, disjointPair } from "./disjoint.ts";
import type { NodePath } from "./graph.ts";
import { costOf, type HubGraph, hubIdsOf } from "./hub-graph.ts";
import { kShortestPaths, MAX_PATHS } from "./yen.ts";

export interface PathAnswer {
  readonly hubs: readonly HubId[];
  readonly latency_ms: number;
  readonly cost: number;
}

export interface PathsAnswer {
  readonly paths: readonly PathAnswer[];
  /**
   * A path that shares no link with `primary`. `primary` is the shortest path if that has such a backup, otherwise the
   * shorter path of the best disjoint pair. Absent if a single link failure can disconnect the two hubs.
   */
  readonly disjoint_backup?: PathAnswer & { readonly primary: PathAnswer };
}

export interface TopologyNode {
  readonly id: string;
  readonly kind: "hub" | "cluster";
  readonly region: RegionId;
  readonly position: Coordinates;
  readonly coordinates: Coordinates;
  readonly state: MemberState | ClusterState;
  /** Only hubs have `tier` and `parent`. */
  readonly tier?: Tier;
  readonly parent?: HubId | null;
  /** Only clusters have `hub_id`, `vouched` and `services`. */
  readonly hub_id?: HubId;
  readonly vouched?: boolean;
  readonly services?: readonly string[];
}

interface TopologyEdge {
  readonly from: HubId;
  readonly to: string;
  readonly kind: HubGraph["edges"][number]["kind"] | "cluster";
  readonly measured: boolean;
  readonly rtt_ms: number | null;
  readonly loss: number | null;
  readonly utilisation: number | null;
}

export interface TopologyAnswer {
  readonly nodes: readonly TopologyNode[];
  readonly edges: readonly TopologyEdge[];
}

/** Fails with 404 `hub_unknown`, 400 `k_out_of_range`, or 503 `no_path` if one of the hubs is down or cut off. */
export function answerPaths(view: CatalogView, graph: HubGraph, from: HubId, to: HubId, k: number): Reply<PathsAnswer> {
  for (const hub of [from, to]) {
    if (!view.hub(hub)) return refused(404, "hub_unknown", `no hub is named ${hub}`, { hub_id: hub });
  }
  if (!Number.isInteger(k) || k < 1 || k > MAX_PATHS) {
    return refused(400, "k_out_of_range", `k must be a whole number from 1 to ${MAX_PATHS}`, { max: MAX_PATHS });
  }
  const a = graph.indexOf.get(from);
  const b = graph.indexOf.get(to);
  const paths = a === undefined || b === undefined ? [] : kShortestPaths(graph.graph, a, b, k);
  const [shortest] = paths;
  if (a === undefined || b === undefined || !shortest) {
    return refused(503, "no_path", `no path over live hubs leads from ${from} to ${to}`, { from, to });
  }
  const pair = backedUp(graph.graph, shortest) ?? disjointPair(graph.graph, a, b);
  const described = paths.map((path) => describe(graph, path));
  if (!pair) return answered({ paths: described });
  return answered({
    paths: described,
    disjoint_backup: { ...describe(graph, pair.backup), primary: describe(graph, pair.primary) },
  });
}

function describe(graph: HubGraph, path: NodePath): PathAnswer {
  return { hubs: hubIdsOf(graph, path), latency_ms: path.ms, cost: costOf(graph, path) };
}

/** Returns all hubs and clusters as nodes, and the links between them as edges. */
export function clustersWithin(view: CatalogView, within: Namespaces): ClusterView[] {
  return [...view.clusters()].filter(({ record }) => covers(within, record.namespace));
}

export function answerTopology(view: CatalogView, graph: HubGraph, within: Namespaces): Reply<TopologyAnswer> {
  const hubs = [...view.hubs()].sort((a, b) => (a.hubId < b.hubId ? -1 : 1));
  const clusters = clustersWithin(view, within).sort((a, b) => (a.record.clusterId < b.record.clusterId ? -1 : 1));
  return answered({
    nodes: [...hubs.map(hubNode), ...clusters.map(clusterNode)],
    edges: [...graph.edges.map((edge) => hubEdge(graph, edge)), ...clusters.map(clusterEdge)],
  });
}

export function hubNode({ hubId: id, tier, region, parent, coordinates, state }: HubView): TopologyNode {
  return { id, kind: "hub", tier, region, parent, position: coordinates, coordinates, state };
}

export function clusterNode({ owner, record, vouched }: ClusterView): TopologyNode {
  const { clusterId: id, region, coordinates, state, services } = record;
  const offered = services.map(({ name }) => name);
  return {
    id,
    kind: "cluster",
    region,
    hub_id: owner,
    position: coordinates,
    coordinates,
    state,
    vouched,
    services: offered,
  };
}

export function hubEdge(
  { hubs }: HubGraph,
  { a, b, kind, measured, rttMs, loss, utilisation }: HubGraph["edges"][number],
): TopologyEdge {
  return {
    from: (hubs[a] as HubView).hubId,
    to: (hubs[b] as HubView).hubId,
    kind,
    measured,
    rtt_ms: rttMs,
    loss: measured ? loss : null,
    utilisation: measured ? utilisation : null,
  };
}

/** The edge from a cluster to its owner. Health checks measure its round-trip time, but not loss or utilisation. */
function clusterEdge({ owner, record: { clusterId, checkRttMs } }: ClusterView): TopologyEdge {
  const measured = checkRttMs !== null;
  return { from: owner, to: clusterId, kind: "cluster", measured, rtt_ms: checkRttMs, loss: null, utilisation: null };
}
