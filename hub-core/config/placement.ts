/** Accounts for location hints at which Cloudflare runs no Durable Objects (durable-objects/reference/data-location). */
import { greatCircleKm } from "../common/great-circle.ts";
import type { RegionId } from "../common/types.ts";
import type { FederationRegion, LocationHint } from "./federation-file.ts";

/**
 * Where objects run if their hint names an area without Durable Objects. Cloudflare documents this only for `sam`, so
 * the other two entries are assumptions.
 */
const SUBSTITUTES: Readonly<Partial<Record<LocationHint, LocationHint>>> = { sam: "enam", afr: "weur", me: "eeur" };

/** Returns where objects with this hint run instead, or null if Cloudflare follows the hint. */
export function substituteFor(hint: LocationHint | null): LocationHint | null {
  return (hint && SUBSTITUTES[hint]) ?? null;
}

/**
 * Maps each region to its failure domain. That is the region itself, unless Cloudflare runs its hubs in another
 * region's area.
 */
export function failureDomains(regions: readonly FederationRegion[]): ReadonlyMap<RegionId, RegionId> {
  return new Map(regions.map((region) => [region.id, hostOf(region, regions).id]));
}

function hostOf(region: FederationRegion, regions: readonly FederationRegion[]): FederationRegion {
  const substitute = substituteFor(region.locationHint);
  if (substitute === null) return region;
  const km = ({ coordinates }: FederationRegion): number => greatCircleKm(region.coordinates, coordinates);
  const [nearest] = regions.filter(({ locationHint }) => locationHint === substitute).sort((a, b) => km(a) - km(b));
  return nearest ?? regions.find(({ locationHint }) => locationHint === region.locationHint) ?? region;
}

export function placementWarnings(regions: readonly FederationRegion[]): string[] {
  return regions.flatMap((region) => {
    const substitute = substituteFor(region.locationHint);
    if (substitute === null) return [];
    const host = hostOf(region, regions);
    const shared = host === region ? "" : `. It counts as part of ${host.id} when a region is lost`;
    return `region ${region.id}: Cloudflare runs no Durable Objects in ${region.locationHint}, so expect its hubs in ${substitute}${shared}`;
  });
}
