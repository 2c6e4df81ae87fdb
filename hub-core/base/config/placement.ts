/** Predicts where Cloudflare creates the hubs of a region (durable-objects/reference/data-location). */
import { greatCircleKm } from "../network/great-circle.ts";
import type { Coordinates, RegionId } from "../types.ts";
import { HINTS_WITHIN } from "./federation-contradictions.ts";
import { type FederationRegion, LOCATION_HINTS, type LocationHint } from "./federation-file.ts";

/**
 * Where objects run if their hint names an area without Durable Objects. Cloudflare documents this only for `sam`, so
 * the other two entries are assumptions.
 */
const SUBSTITUTES: Readonly<Partial<Record<LocationHint, LocationHint>>> = { sam: "enam", afr: "weur", me: "eeur" };

/** Returns where objects with this hint run instead, or null if Cloudflare follows the hint. */
export function substituteFor(hint: LocationHint | null): LocationHint | null {
  return (hint && SUBSTITUTES[hint]) ?? null;
}

/** Maps each region to its failure domain. Regions whose hubs run in one area form one, because they may share a data centre. */
export function failureDomains(regions: readonly FederationRegion[]): ReadonlyMap<RegionId, RegionId> {
  return new Map(regions.map((region) => [region.id, hostOf(region, regions).id]));
}

/** The region that gives the domain its name. That is the first one whose hint Cloudflare follows. */
function hostOf(region: FederationRegion, regions: readonly FederationRegion[]): FederationRegion {
  const area = substituteFor(region.locationHint) ?? region.locationHint;
  const firstWith = (hint: LocationHint | null) => regions.find(({ locationHint }) => locationHint === hint);
  return (area && (firstWith(area) ?? firstWith(region.locationHint))) ?? region;
}

export function placementWarnings(regions: readonly FederationRegion[]): string[] {
  return regions.flatMap((region) => {
    const { id, locationHint: hint } = region;
    const substitute = substituteFor(hint);
    const host = hostOf(region, regions);
    if (substitute === null && host === region) return [];
    const reason = substitute
      ? `Cloudflare runs no Durable Objects in ${hint}, so expect its hubs in ${substitute}`
      : `${host.id} has the location_hint ${hint} too, so Cloudflare may run their hubs in one data centre`;
    return `region ${id}: ${reason}${host === region ? "" : `. It counts as part of ${host.id} when a region is lost`}`;
  });
}

/** Latitudes and longitudes of cities in each hint's area. Cloudflare names the areas, but publishes no borders. */
const CITIES: Readonly<Record<LocationHint, Readonly<Record<string, readonly [number, number]>>>> = {
  wnam: { Seattle: [48, -122], "Los Angeles": [34, -118], Denver: [40, -105] },
  enam: { Ashburn: [39, -77], Chicago: [42, -88], Miami: [26, -80] },
  sam: { "São Paulo": [-24, -47], Santiago: [-33, -71], Bogotá: [5, -74] },
  weur: { London: [52, 0], Frankfurt: [50, 9], Madrid: [40, -4] },
  eeur: { Warsaw: [52, 21], Bucharest: [44, 26] },
  apac: { Mumbai: [19, 73], "Hong Kong": [22, 114] },
  "apac-ne": { Tokyo: [36, 140], Seoul: [38, 127] },
  "apac-se": { Singapore: [1, 104], Bangkok: [14, 101] },
  oc: { Sydney: [-34, 151], Perth: [-32, 116] },
  afr: { Johannesburg: [-26, 28], Lagos: [7, 3], Nairobi: [-1, 37] },
  me: { Dubai: [25, 55], "Tel Aviv": [32, 35] },
};

function kmTo(hint: LocationHint, from: Coordinates): number {
  const cities = Object.values(CITIES[hint]);
  return Math.min(...cities.map(([latitude, longitude]) => greatCircleKm(from, { latitude, longitude })));
}

function nearestHint({ coordinates, jurisdiction }: FederationRegion): LocationHint {
  const allowed: readonly LocationHint[] = jurisdiction === null ? LOCATION_HINTS : HINTS_WITHIN[jurisdiction];
  return allowed.reduce((nearest, hint) => (kmTo(hint, coordinates) < kmTo(nearest, coordinates) ? hint : nearest));
}

export interface Area {
  readonly hint: LocationHint;
  readonly coordinates: Coordinates;
}

/**
 * Chooses `count` areas that fail independently. The area that is nearest to each place comes first, and the rest are
 * the nearest to any place. `apac` is never chosen, because it contains two other areas.
 */
export function areasNear(places: readonly Coordinates[], count: number): Area[] {
  const usable = LOCATION_HINTS.filter((hint) => hint !== "apac" && substituteFor(hint) === null);
  const byDistance = (from: readonly Coordinates[]): LocationHint[] => {
    const km = (hint: LocationHint): number => Math.min(...from.map((place) => kmTo(hint, place)));
    return usable.toSorted((a, b) => km(a) - km(b));
  };
  const hints = new Set([...places.flatMap((place) => byDistance([place]).slice(0, 1)), ...byDistance(places)]);
  return [...hints].slice(0, count).map((hint) => {
    const [[latitude, longitude] = [0, 0]] = Object.values(CITIES[hint]);
    return { hint, coordinates: { latitude, longitude } };
  });
}

/**
 * Warns about regions that may end up in one place. This is separate from `placementWarnings`, because a file without
 * hints is correct for hubs that do not run on Cloudflare.
 */
export function missingHintWarnings(regions: readonly FederationRegion[]): string[] {
  const unhinted = regions.filter(({ locationHint }) => locationHint === null);
  if (regions.length < 2 || unhinted.length === 0) return [];
  const hints = unhinted.map((region) => `${nearestHint(region)} for ${region.id}`);
  return [
    `Cloudflare creates the hubs of a region without a location_hint near their first caller, which may be the machine that deploys. Regions that count as independent could then fail together. Set location_hint to ${hints.join(", ")}. Existing hubs do not move, and mpreg verify shows where they run`,
  ];
}
