/** Resolves a city, airport code, cloud region or coordinate string to a position. */
import { coordinatesLabel, writtenCoordinates } from "../input/written-coordinates.ts";
import type { Coordinates } from "../types.ts";
import { nearestOf } from "./edit-distance.ts";
import { type CityMatch, citiesMeant, cityAtBeginning } from "./places/city-search.ts";
import { cityInRegion, codeInRegion, placesOfRegion, regionIds } from "./places/cloud-region.ts";
import { DATA_CENTRES } from "./places/cloud-regions.ts";
import { areasCalled, type City, cityOfAirport, isWithin, largeCityLike, largestCityIn } from "./places/gazetteer.ts";
import { nameKey } from "./places/name-key.ts";
import { countryOfState } from "./places/other-states.ts";

export interface Place {
  readonly name: string;
  /** ISO 3166-1 alpha-2. Empty for coordinates. */
  readonly country: string;
  readonly coordinates: Coordinates;
  /** How the query was interpreted. */
  readonly matched: "city" | "airport" | "cloud-region" | "coordinates";
  /** Full name, such as `Portland, OR, US`, which `findPlace` also accepts. */
  readonly label: string;
  /** Labels of other places that the query could mean, the most likely first. */
  readonly others: readonly string[];
}

const LONGEST_QUERY = 128;
const MOST_OTHERS = 3;
/** Alternatives with less than this weight, relative to the best match, are not listed. */
const LEAST_LIKELY = 1 / 200;
/** Almost any three letters are the code of some airfield, so those of a smaller town would be a guess. */
const LEAST_HOSTING_POPULATION = 50_000;
/** A city of this size is meant rather than its country's state of the same name, as Washington is. */
const WELL_KNOWN_POPULATION = 500_000;

/**
 * Resolves a query such as "Nairobi", "NBO", "af-south-1", "Portland, OR" or "40.7,-74". Returns undefined if it is
 * unknown.
 */
export function findPlace(query: string): Place | undefined {
  if (query.length > LONGEST_QUERY) return undefined;
  const coordinates = writtenCoordinates(query);
  if (coordinates) {
    const label = coordinatesLabel(coordinates);
    return { name: label, country: "", coordinates, matched: "coordinates", label, others: [] };
  }
  return regionPlace(placesOfRegion(query)) ?? dataCentre(query) ?? cityPlace(query) ?? placeInRegionId(query);
}

/** Suggests a similar, valid query for one that `findPlace` could not resolve. */
export function suggestPlace(query: string): string | undefined {
  const asked = query.slice(0, LONGEST_QUERY).trim();
  if (/\d/.test(asked)) return nearestOf(asked, regionIds()) ?? findPlace(withoutPostcode(asked))?.label;
  const country = largestCityIn(asked) ?? largestCityIn(countryOfState(asked) ?? "");
  if (country) return labelOf(country);
  const beginning = cityAtBeginning(asked);
  if (beginning) return labelOf(beginning.city);
  const [name = ""] = asked.split(/[,;/(]/);
  return largeCityLike(name)?.name ?? nearestOf(asked, regionIds());
}

/** Turns `10115 Berlin` into `Berlin`. */
function withoutPostcode(address: string): string {
  return address.replace(/\S*\d\S*/g, " ").trim();
}

function regionPlace(places: readonly string[]): Place | undefined {
  const [first, ...others] = places.flatMap((place) => placeOf(citiesMeant(place)) ?? []);
  return first && { ...first, matched: "cloud-region", others: others.map(({ label }) => label) };
}

function dataCentre(query: string): Place | undefined {
  const named = codeInRegion(query);
  if (named === null) return undefined;
  const { code, country } = named;
  const fits = ({ city }: CityMatch): boolean => country === null || areasCalled(country).includes(city.country);
  const listed = citiesMeant(DATA_CENTRES[code] ?? "").slice(0, 1);
  const coded = citiesMeant(code).filter(({ city }) => country !== null || city.population >= LEAST_HOSTING_POPULATION);
  const place = placeOf([...listed, ...coded].filter(fits));
  return place && { ...place, matched: "cloud-region", others: [] };
}

/** Returns the city of an airport, such as a Cloudflare data centre's, whatever else its code could mean. */
export function findAirport(code: string): Place | undefined {
  const airport = cityOfAirport(code);
  return airport && placeOf([{ ...airport, matched: "airport" }]);
}

/** The name of a state or a country never means a town elsewhere, such as Florida in Cuba. */
function cityPlace(query: string): Place | undefined {
  const name = query.trim().replace(/[\s,]+(usa?|united states)$/i, "");
  const cities = citiesMeant(query);
  const areas = areasMeant(name, cities[0]?.matched === "airport");
  const isNamesake = (city: City): boolean =>
    nameKey(city.name) === nameKey(name) && city.population >= WELL_KNOWN_POPULATION;
  const fits = ({ city, matched }: CityMatch): boolean =>
    matched === "city" &&
    areas.some((area) => isWithin(city, area) || (area.startsWith(city.country) && isNamesake(city)));
  return placeOf(areas.length === 0 ? cities : cities.filter(fits));
}

/**
 * Returns the areas that `name` means. If it is also an airport code, capitals mean the airport: `GOA` is Genoa. In
 * lower case, three letters mean the airport too, unless the gazetteer knows the state.
 */
function areasMeant(name: string, isAirport: boolean): string[] {
  const key = nameKey(name);
  // The code of an area, such as SIN for Sinaloa, is no name.
  const areas = key.length <= 2 ? [] : areasCalled(name).filter((area) => area.slice(3).toLowerCase() !== key);
  if (isAirport && name === name.toUpperCase()) return areas.filter((area) => !area.includes("."));
  const other = isAirport && /^[a-z]{3}$/.test(name) ? undefined : countryOfState(name);
  return other ? [...areas, other] : areas;
}

function placeInRegionId(query: string): Place | undefined {
  const named = cityInRegion(query);
  if (named === null) return undefined;
  const { city, country } = named;
  // Any five letters look like a country and a code, and may then spell another name: `Rakai` gives `Kaira`, for Cairo.
  const fits = (found: CityMatch): boolean =>
    country === null || areasCalled(country).some((area) => isWithin(found.city, area));
  const place = placeOf(citiesMeant(country === null ? city : `${city}, ${country}`).filter(fits));
  return place && { ...place, matched: "cloud-region", others: [] };
}

function placeOf([first, ...others]: readonly CityMatch[]): Place | undefined {
  if (!first) return undefined;
  const { name, country, coordinates } = first.city;
  const likely = others.filter(({ weight }) => weight >= first.weight * LEAST_LIKELY).slice(0, MOST_OTHERS);
  const labels = new Set(likely.map(({ city }) => labelOf(city)));
  labels.delete(labelOf(first.city));
  return { name, country, coordinates, matched: first.matched, label: labelOf(first.city), others: [...labels] };
}

function labelOf({ name, area, country }: City): string {
  return [name, area, country].filter((part) => part !== "").join(", ");
}
