/**
 * Builds the graph of live hubs. Its edges are the measured links, plus parent–child and sibling links with estimated
 * round-trip times where there is no measurement.
 */
import type { CatalogView, HubView } from "../../base/machine/catalog-view.ts";
import type { HubId } from "../../base/types.ts";
import { isGone } from "../../base/wire/catalog.ts";
import { unitVector } from "../view/great-circle.ts";
import { geographicMs, type PathSource, pathSourceOf } from "./cable-distance.ts";
import { buildGraph, type Graph, type NodePath } from "./graph.ts";
import { type Location, locationOf } from "./latency-model.ts";

type EdgeKind = "parent" | "sibling" | "link";

export interface HubEdge {
  readonly a: number;
  readonly b: number;
  readonly kind: EdgeKind;
  readonly measured: boolean;
  readonly rttMs: number;
  /** Loss rate from 0 to 1; 0 if not measured. */
  readonly loss: number;
  readonly utilisation: number;
  readonly cost: number;
}

export interface HubGraph {
  /** Sorted by hub id. */
  readonly hubs: readonly HubView[];
  readonly indexOf: ReadonlyMap<HubId, number>;
  readonly edges: readonly HubEdge[];
  readonly graph: Graph;
}

interface Measured {
  rtt: number;
  loss: number;
  utilisation: number;
  count: number;
}

export function buildHubGraph(view: CatalogView): HubGraph {
  const hubs = [...view.hubs()].filter(({ state }) => !isGone(state)).sort((a, b) => (a.hubId < b.hubId ? -1 : 1));
  const indexOf = new Map(hubs.map(({ hubId }, i) => [hubId, i]));
  const measured = measuredEdges(view, indexOf);
  const relations = related(hubs, indexOf);
  for (const key of measured.keys()) if (!relations.has(key)) relations.set(key, "link");
  const estimate = estimator(hubs);
  const edges = [...relations].map(([key, kind]) => edgeOf(key, kind, measured.get(key), estimate)).sort(byEnds);
  const graph = buildGraph(
    hubs.map((hub) => unitVector(hub.coordinates)),
    edges.map(({ a, b, rttMs }) => ({ a, b, ms: rttMs })),
  );
  return { hubs, indexOf, edges, graph };
}

export function hubIdsOf({ hubs }: HubGraph, path: NodePath): HubId[] {
  return path.nodes.map((node) => (hubs[node] as HubView).hubId);
}

export function costOf({ edges }: HubGraph, path: NodePath): number {
  return path.edges.reduce((sum, edge) => sum + (edges[edge] as HubEdge).cost, 0);
}

function pairKey(a: number, b: number): number {
  return Math.min(a, b) * 0x10_0000 + Math.max(a, b);
}

/**
 * Combines the measurements of a link's two ends. Round-trip time and utilisation are averaged, and the higher loss
 * rate is used.
 */
function measuredEdges(view: CatalogView, indexOf: ReadonlyMap<HubId, number>): Map<number, Measured> {
  const found = new Map<number, Measured>();
  for (const { origin, record } of view.links()) {
    const a = indexOf.get(origin);
    for (const link of record.links) {
      const b = indexOf.get(link.peer);
      if (a === undefined || b === undefined || a === b) continue;
      const edge = found.get(pairKey(a, b)) ?? { rtt: 0, loss: 0, utilisation: 0, count: 0 };
      edge.rtt += link.rttMs;
      edge.loss = Math.max(edge.loss, link.loss);
      edge.utilisation += link.utilisation;
      edge.count += 1;
      found.set(pairKey(a, b), edge);
    }
  }
  return found;
}

/** Returns the parent–child and sibling links implied by the hierarchy. The limits on group size bound their number. */
function related(hubs: readonly HubView[], indexOf: ReadonlyMap<HubId, number>): Map<number, EdgeKind> {
  const children = new Map<HubId, number[]>();
  const relations = new Map<number, EdgeKind>();
  hubs.forEach(({ parent }, child) => {
    if (parent === null) return;
    const siblings = children.get(parent) ?? [];
    for (const sibling of siblings) relations.set(pairKey(sibling, child), "sibling");
    children.set(parent, [...siblings, child]);
  });
  for (const [parent, of] of children) {
    const index = indexOf.get(parent);
    if (index !== undefined) for (const child of of) relations.set(pairKey(index, child), "parent");
  }
  return relations;
}

type Estimate = (a: number, b: number) => number;

/** Prepares each hub once, because it has an edge to each of its siblings. */
function estimator(hubs: readonly HubView[]): Estimate {
  const sources: PathSource[] = [];
  const locations: Location[] = [];
  return (a, b) => {
    sources[a] ??= pathSourceOf(locationOf((hubs[a] as HubView).coordinates));
    locations[b] ??= locationOf((hubs[b] as HubView).coordinates);
    return geographicMs(sources[a], locations[b]);
  };
}

function edgeOf(key: number, kind: EdgeKind, measured: Measured | undefined, estimate: Estimate): HubEdge {
  const a = Math.floor(key / 0x10_0000);
  const b = key % 0x10_0000;
  if (!measured) {
    const ms = estimate(a, b);
    return { a, b, kind, measured: false, rttMs: ms, loss: 0, utilisation: 0, cost: ms };
  }
  const rttMs = measured.rtt / measured.count;
  const utilisation = measured.utilisation / measured.count;
  return {
    a,
    b,
    kind,
    measured: true,
    rttMs,
    loss: measured.loss,
    utilisation,
    cost: costMs(rttMs, measured.loss, utilisation),
  };
}

/**
 * A lost packet is retransmitted after about two round trips, and a saturated link adds about one round trip of
 * queueing.
 */
function costMs(rttMs: number, loss: number, utilisation: number): number {
  return rttMs * (1 + 2 * loss + utilisation);
}

function byEnds(x: HubEdge, y: HubEdge): number {
  return x.a - y.a || x.b - y.b;
}
