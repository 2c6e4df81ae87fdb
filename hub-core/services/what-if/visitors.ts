/** Turns the requests that edges have counted into streams, each from the place of its visitors. */
import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";
import { greatCircleKm } from "../../base/network/great-circle.ts";
import type { Coordinates, DurationMs, Millis } from "../../base/types.ts";
import type { Position } from "../../catalog/routing/index.ts";
import { busyMsOf, requestsOf, STEP_MS, startOf } from "../traffic/figures.ts";
import { offerKey, type SeriesPart, type TrafficQuery } from "../traffic/parts.ts";
import { type Counted, totalOf } from "./traffic.ts";
import { type HubUsage, Usages } from "./usage.ts";

/** A shorter period would turn the first requests of a minute into a high rate. */
const LEAST_PERIOD_MS: DurationMs = 15_000;

/** The current traffic is that of the running minute and the one before. */
export function currentWindow(now: Millis): TrafficQuery {
  const minute = startOf("minute", now);
  return { since: minute - STEP_MS.minute, until: minute + STEP_MS.minute, step: "minute" };
}

/**
 * An origin is a region or a country. `citiesOf` returns the large cities of a country, and its visitors are assumed to
 * be in the one that is nearest to the cluster that has served them.
 */
export function visitorsOf(
  series: readonly SeriesPart[],
  usages: readonly HubUsage[],
  catalog: CatalogView,
  citiesOf: (country: string) => readonly Coordinates[],
  now: Millis,
): Counted[] {
  const regions = new Map([...catalog.hubs()].map(({ region, coordinates }) => [region, coordinates]));
  const positionOf = (origin: string, near: Coordinates): Position => {
    const region = regions.get(origin);
    if (region) return { ...region, source: "region", place: origin };
    const [city = near] = citiesOf(origin).toSorted((a, b) => greatCircleKm(a, near) - greatCircleKm(b, near));
    return { ...city, source: "request" };
  };
  const counted = [...Map.groupBy(series, (part) => offerKey({ ...part, cluster: "" })).values()].flatMap((parts) => {
    // Traffic that began in the running minute is not averaged over the one before.
    const since = parts.flatMap(({ trend }) => trend).reduce((first, [at]) => Math.min(first, at), now);
    const periodMs = Math.max(LEAST_PERIOD_MS, now - since);
    return parts.flatMap((part) => {
      const { namespace, service, cluster: clusterId, origins } = part;
      const near = catalog.cluster(clusterId)?.record.coordinates;
      if (!near) return [];
      const meanMs = busyMsOf(part) / requestsOf(part);
      return Object.entries(origins).map(([from, requests]) => {
        const rates = { rps: (1_000 * requests) / periodMs, inFlight: (meanMs * requests) / periodMs };
        return { from, position: positionOf(from, near), namespace, service, clusterId, ...rates };
      });
    });
  });
  return atLeastUsage(counted, usages, catalog);
}

/**
 * Raises the counts of each cluster to the usage that hubs have published for it. Counts cover whole minutes, so they
 * show a surge later. A dry run must not look safer than the weak spot that was just announced.
 */
function atLeastUsage(counted: readonly Counted[], all: readonly HubUsage[], catalog: CatalogView): Counted[] {
  const usages = new Usages(all, catalog);
  return [...Map.groupBy(counted, ({ clusterId, service }) => `${clusterId}/${service}`).values()].flatMap((own) => {
    const { clusterId, service } = own[0] as Counted;
    const published = usages.at({ service, clusters: [catalog.cluster(clusterId) as ClusterView] });
    const factor = totalOf(published, "inFlight") / totalOf(own, "inFlight");
    if (!(factor > 1 && factor < Infinity)) return own;
    return own.map((stream) => ({ ...stream, inFlight: factor * stream.inFlight, rps: factor * (stream.rps ?? 0) }));
  });
}
