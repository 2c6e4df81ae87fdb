/** Client traffic for the simulation, measured in concurrent requests like cluster capacities. */
import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";
import { EARTH_RADIUS_KM } from "../../base/network/great-circle.ts";
import { type ClusterId, DEFAULT_NAMESPACE, type DurationMs } from "../../base/types.ts";
import { type Position, vantageKey } from "../../catalog/routing/index.ts";
import { unitVector } from "../../catalog/view/great-circle.ts";

export interface Stream {
  /** A place, a region, a country, or the id of the cluster that currently serves these clients. */
  readonly from: string;
  readonly position: Position;
  readonly service: string;
  /** Null means the default namespace. */
  readonly namespace: string | null;
  readonly inFlight: number;
  /** Requests per second, if they are known. */
  readonly rps?: number;
  /** True for the stream of an idle cluster. It shows where clients would go, and adds no load. */
  readonly isAssumed?: boolean;
}

/** Requests that edges have forwarded to one cluster, for sites and for `/proxy`. */
export interface Counted extends Stream {
  readonly clusterId: ClusterId;
}

export interface Demand extends Pick<Stream, "from" | "position" | "service" | "namespace"> {
  readonly rps: number;
}

/** Converts request rates to concurrent requests with Little's law. */
export function streamsOf(demands: readonly Demand[], requestMs: DurationMs): Stream[] {
  return demands.map((demand) => ({ ...demand, inFlight: (demand.rps * requestMs) / 1_000 }));
}

/**
 * Estimates the current traffic. A load that a cluster reports beyond its counted requests is from clients that only
 * asked for a route, and they are assumed to be near it. A service without counted requests gets a stream at each idle
 * cluster, so that it also yields a result. So does each `returning` cluster, whose clients are now served elsewhere.
 */
export function presentTraffic(
  clusters: Iterable<ClusterView>,
  counted: readonly Counted[],
  returning: readonly ClusterId[] = [],
): Stream[] {
  const byCluster = Map.groupBy(counted, ({ clusterId, service }) => `${clusterId}/${service}`);
  const visited = new Set(counted.map(({ namespace, service }) => `${namespace}/${service}`));
  const streams: Stream[] = [...merged(counted)];
  for (const { record } of clusters) {
    const { clusterId, coordinates, namespace, state } = record;
    if (state !== "passing" && state !== "warning" && !returning.includes(clusterId)) continue;
    for (const { name: service, capacity, load } of record.services) {
      const reported = (capacity ?? 0) * Math.max(load, record.load);
      const inFlight = reported - totalOf(byCluster.get(`${clusterId}/${service}`) ?? [], "inFlight");
      const stream = { from: clusterId, position: { ...coordinates, source: "place" }, service, namespace } as const;
      if (inFlight > 0) streams.push({ ...stream, inFlight });
      else if (!visited.has(`${namespace}/${service}`)) streams.push({ ...stream, inFlight: 1, isAssumed: true });
    }
  }
  return streams;
}

/** The visitors of one place are one stream, however many sites and clusters they use. */
function* merged(counted: readonly Counted[]): Iterable<Stream> {
  for (const alike of Map.groupBy(counted, (stream) => `${stream.from} ${groupKey(stream)}`).values())
    yield { ...(alike[0] as Counted), inFlight: totalOf(alike, "inFlight"), rps: totalOf(alike, "rps") };
}

/** Streams with the same location, service and namespace, which are routed identically. */
export interface ClientGroup extends Pick<Stream, "position" | "service" | "inFlight"> {
  readonly namespace: string;
  readonly streams: readonly Stream[];
  /** The part of `inFlight` that is not assumed. */
  readonly measured: number;
  readonly rps: number;
  /** Number of clusters that offer the service. It determines the cost of routing this group. */
  readonly clusters: number;
}

/** With `withinKm`, the streams in a cube with that diagonal form one group, at the place of the first. */
export function clientGroupsOf(streams: readonly Stream[], view: CatalogView, withinKm = 0): ClientGroup[] {
  const offering = new Map<string, number>();
  for (const { record } of view.clusters())
    for (const { name } of record.services) offering.set(name, (offering.get(name) ?? 0) + 1);
  return [...Map.groupBy(streams, (stream) => groupKey(stream, withinKm)).values()].map((together) => {
    const { position, service, namespace } = together[0] as Stream;
    const real = together.filter(({ isAssumed }) => !isAssumed);
    return {
      position,
      service,
      namespace: namespace ?? DEFAULT_NAMESPACE,
      inFlight: totalOf(together, "inFlight"),
      measured: totalOf(real, "inFlight"),
      rps: totalOf(together, "rps"),
      streams: together,
      clusters: offering.get(service) ?? 0,
    };
  });
}

function groupKey({ position, service, namespace }: Stream, withinKm = 0): string {
  const step = withinKm / Math.sqrt(3) / EARTH_RADIUS_KM;
  const place = step === 0 ? vantageKey(position) : unitVector(position).map((part) => Math.round(part / step));
  return JSON.stringify([place, service, namespace]);
}

export function totalOf(streams: readonly Stream[], amount: "inFlight" | "rps"): number {
  return streams.reduce((sum, stream) => sum + (stream[amount] ?? 0), 0);
}
