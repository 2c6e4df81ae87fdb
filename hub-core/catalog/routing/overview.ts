/** Builds the response of `GET /api/topology/overview`, whose size does not depend on the number of clusters. */
import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";
import type { Namespaces } from "../../base/namespaces.ts";
import { isoTime } from "../../base/time/iso-time.ts";
import { DEFAULT_NAMESPACE, type RegionId } from "../../base/types.ts";
import type { ClusterState } from "../../base/wire/catalog.ts";
import type { HubGraph } from "./hub-graph.ts";
import { clusterNode, clustersWithin, hubEdge, hubNode, type TopologyAnswer, type TopologyNode } from "./paths.ts";
import type { Focus } from "./question.ts";

interface OverviewNode extends TopologyNode {
  /** Only for clusters. */
  readonly namespace?: string;
  readonly reason?: string;
  readonly state_since_at?: string;
}

interface Names {
  readonly count: number;
  /** The first ones. A service outside the default namespace is written as `namespace/name`. */
  readonly names: readonly string[];
}

/** Describes what the list of nodes cannot show. */
export interface Omitted {
  readonly clusters: readonly {
    readonly region: RegionId;
    readonly state: ClusterState;
    readonly vouched: boolean;
    readonly count: number;
  }[];
  /** The services of all critical clusters, by whether another cluster still serves them. */
  readonly unserved: Names;
  readonly rerouted: Names & { readonly regions: readonly RegionId[] };
}

export interface Overview extends TopologyAnswer {
  readonly nodes: readonly OverviewNode[];
  readonly omitted?: Omitted | undefined;
}

/** About 300 clusters. 211 hubs with their links take as much again. */
const CLUSTER_CHARACTERS = 80_000;
const MOST_CLUSTERS = 400;
/** Beyond this, links between local hubs are left out, because their number grows with the square of a region's hubs. */
const MOST_EDGES = 400;
const MOST_NAMES = 20;

export function overviewOf(view: CatalogView, graph: HubGraph, focus: Focus, within: Namespaces): Overview {
  const listed = new Map<string, OverviewNode>();
  let characters = 0;
  const clusters = clustersWithin(view, within);
  for (const cluster of mostTelling(clusters, focus)) {
    const node = nodeOf(cluster);
    listed.set(node.id, node);
    characters += JSON.stringify(node).length;
    if (characters > CLUSTER_CHARACTERS) break;
  }
  const isShown = (end: number): boolean => graph.hubs[end]?.tier !== "local" || graph.hubs[end].hubId === focus.node;
  const edges = graph.edges.filter(({ a, b }) => graph.edges.length <= MOST_EDGES || isShown(a) || isShown(b));
  const omitted = omittedFrom(listed, clusters);
  const byId = (a: OverviewNode, b: OverviewNode): number => (a.id < b.id ? -1 : 1);
  return {
    nodes: [...Array.from(view.hubs(), hubNode).sort(byId), ...[...listed.values()].sort(byId)],
    edges: edges.map((edge) => hubEdge(graph, edge)),
    ...((omitted.clusters.length > 0 || edges.length < graph.edges.length) && { omitted }),
  };
}

/**
 * Orders the clusters for a list that may end anywhere. The chosen one and one of each state in each region come first,
 * then the chosen region. Faulty clusters precede healthy ones, and regions take turns.
 */
function mostTelling(clusters: readonly ClusterView[], { region, node }: Focus): ClusterView[] {
  const seen = new Map<string, number>();
  const ranked: { readonly cluster: ClusterView; readonly rank: number }[] = [];
  for (const cluster of clusters) {
    const { record, vouched } = cluster;
    const kind = kindOf(cluster);
    const turn = seen.get(kind) ?? 0;
    seen.set(kind, turn + 1);
    const round = 2 * Number(record.region !== region) + Number(vouched && record.state === "passing");
    if (record.clusterId === node) ranked.push({ cluster, rank: -1 });
    else if (turn < MOST_CLUSTERS) ranked.push({ cluster, rank: turn && round * MOST_CLUSTERS + turn });
  }
  return ranked.sort((a, b) => a.rank - b.rank).map(({ cluster }) => cluster);
}

function kindOf({ record, vouched }: ClusterView): string {
  return `${record.region} ${record.state} ${vouched}`;
}

function nodeOf(cluster: ClusterView): OverviewNode {
  const { namespace, reason, state, stateSince } = cluster.record;
  const details = { namespace, ...(state !== "passing" && { reason, state_since_at: isoTime(stateSince) }) };
  return { ...clusterNode(cluster), ...details };
}

function omittedFrom(listed: ReadonlyMap<string, unknown>, clusters: readonly ClusterView[]): Omitted {
  const counts = new Map<string, Omitted["clusters"][number]>();
  const served = new Set<string>();
  const critical = new Map<string, Set<RegionId>>();
  for (const cluster of clusters) {
    const { clusterId, region, state, namespace, services } = cluster.record;
    const prefix = namespace !== DEFAULT_NAMESPACE ? `${namespace}/` : "";
    for (const { name } of services) {
      const service = prefix + name;
      if (state === "passing" || state === "warning") served.add(service);
      if (state === "critical") critical.set(service, (critical.get(service) ?? new Set<RegionId>()).add(region));
    }
    if (listed.has(clusterId)) continue;
    const kind = kindOf(cluster);
    counts.set(kind, { region, state, vouched: cluster.vouched, count: (counts.get(kind)?.count ?? 0) + 1 });
  }
  const affected = [...critical.keys()].sort();
  const rerouted = affected.filter((service) => served.has(service));
  const regions = [...new Set(rerouted.flatMap((service) => [...(critical.get(service) ?? [])]))].sort();
  const first = (names: readonly string[]): Names => ({ count: names.length, names: names.slice(0, MOST_NAMES) });
  return {
    clusters: [...counts.values()],
    unserved: first(affected.filter((service) => !served.has(service))),
    rerouted: { ...first(rerouted), regions },
  };
}
