/** Defaults for the region and coordinates of a cluster whose registration omits them. */

import { greatCircleKm } from "../../../base/network/great-circle.ts";
import type { Coordinates, HubIdentity, RegionId } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import type { Uses } from "./parts.ts";
import { nearestFirst } from "./placement.ts";
import type { ClusterRegistration } from "./registration.ts";

export interface ClusterPlace {
  readonly region: RegionId;
  readonly coordinates: Coordinates;
}

/**
 * Fills in the region and coordinates that a registration omits. A cluster must not change its region because of an
 * outage. Failed hubs and the region of an earlier registration (`former`) are therefore considered too.
 */
export function placeOf(
  { region: named, coordinates }: Pick<ClusterRegistration, "region" | "coordinates">,
  former: ClusterRecord | undefined,
  around: Uses,
): ClusterPlace {
  if (coordinates) return { region: named ?? regionAt(coordinates, former, around), coordinates };
  const region = named ?? former?.region ?? around.self.region;
  return { region, coordinates: centreOf(region, around) };
}

/** A cluster that has not moved keeps its region, also when a nearer hub joins. */
function regionAt(coordinates: Coordinates, former: ClusterRecord | undefined, around: Uses): RegionId {
  const { self, catalog } = around;
  const hubs = knownHubs(around).filter(({ region }) => !catalog.directory.isRemoved(region));
  const kmTo = (other: { readonly coordinates: Coordinates }): number =>
    Math.round(greatCircleKm(other.coordinates, coordinates));
  if (former && kmTo(former) <= 1 && hubs.some(({ region }) => region === former.region)) return former.region;
  // The tier only breaks ties, because it says which hub should do the work, and not where the cluster is.
  const kms = hubs.map(kmTo);
  const least = Math.min(...kms);
  const nearest = hubs.filter((_, i) => kms[i] === least);
  return nearestFirst(nearest, coordinates)[0]?.region ?? self.region;
}

/** Returns the coordinates of the region's regional hub. */
function centreOf(region: RegionId, around: Uses): Coordinates {
  const hubs = knownHubs(around).filter((hub) => hub.region === region && hub.tier === "regional");
  const { coordinates } = hubs.sort((a, b) => (a.hubId < b.hubId ? -1 : 1))[0] ?? around.self;
  return coordinates;
}

/** Includes configured hubs, because the catalog forgets a hub that has been down for a day. */
function knownHubs({ self, config, catalog }: Uses): HubIdentity[] {
  const hubs: HubIdentity[] = [...config.above, ...config.seeds, self, ...catalog.hubs()];
  return [...new Map(hubs.map((hub) => [hub.hubId, hub])).values()];
}
