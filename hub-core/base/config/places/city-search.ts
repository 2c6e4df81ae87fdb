/** Finds cities by name, optionally with a state or country: `Portland, OR`, `Paris (France)`, `London Ontario`. */
import { areasCalled, byWeight, citiesCalled, cityOfAirport, isWithin, type NamedCity } from "./gazetteer.ts";
import { nameKey } from "./name-key.ts";

export interface CityMatch extends NamedCity {
  readonly matched: "city" | "airport";
}

/** A city can be qualified by at most a state and a country. */
const MOST_AREAS = 2;
/** The name of a smaller city does not beat the code of a larger one. */
const LARGE_CITY = 100_000;
/** Limits the search, which tries every way to split the words. */
const MOST_WORDS = 12;

/** Returns the matching cities, most likely first. */
export function citiesMeant(text: string): CityMatch[] {
  const words = wordsOf(text);
  return words.length > MOST_WORDS ? [] : within(words, text, []);
}

/** Finds the city named by the longest prefix of `text`, such as `Frankfurt` in `Frankfurt a. M.`. */
export function cityAtBeginning(text: string): CityMatch | undefined {
  const words = wordsOf(text).slice(0, MOST_WORDS);
  for (let length = words.length - 1; length > 0; length--) {
    const [found] = called(words.slice(0, length).join(" "));
    if (found) return found;
  }
  return undefined;
}

function within(words: readonly string[], text: string, areas: readonly (readonly string[])[]): CityMatch[] {
  const found = called(text).filter(({ city }) =>
    areas.every((meanings) => meanings.some((area) => isWithin(city, area))),
  );
  if (found.length > 0 || areas.length === MOST_AREAS) return found;
  for (let at = words.length - 1; at > 0; at--) {
    const before = words.slice(0, at);
    const after = words.slice(at);
    for (const [city, area] of [
      [before, after],
      [after, before],
    ] as const) {
      const meanings = areasCalled(area.join(" "));
      const inside = meanings.length === 0 ? [] : within(city, city.join(" "), [...areas, meanings]);
      if (inside.length > 0) return inside;
    }
  }
  return [];
}

function called(name: string): CityMatch[] {
  const candidates = citiesSpelled(name).map((found) => ({ ...found, matched: "city" as const }));
  const airport = cityOfAirport(name);
  if (!airport) return candidates;
  const isOwnName = ({ city }: NamedCity): boolean => nameKey(city.name) === nameKey(name);
  // `PAE` is a code rather than another name of Chongqing.
  const rivals = /^[A-Z]{3}$/.test(name) ? candidates.filter(isOwnName) : candidates;
  const others = rivals.filter(({ city, weight }) => city.name !== airport.city.name || weight > airport.weight);
  const all = [...others, ...(others.some(({ city }) => city.name === airport.city.name) ? [] : [airport])];
  // `Man` is written like a name, so it is that city, although Manchester is larger.
  const named = /^[A-Z][a-z]+$/.test(name)
    ? others.filter((found) => isOwnName(found) && found.city.population >= LARGE_CITY)
    : [];
  return [...new Set([...named, ...byWeight(all)])].map((found) => ({
    ...found,
    matched: found === airport ? "airport" : "city",
  }));
}

function citiesSpelled(name: string): NamedCity[] {
  // `Munchen` already has the same key as `München`, but `Muenchen` must be rewritten.
  const spellings = new Set([
    name,
    name.replace(/([aou])e/gi, "$1"),
    name.replace(/^(?:city of|greater)\s+|\s+city$/gi, ""),
  ]);
  for (const spelling of spellings) {
    const found = citiesCalled(spelling);
    if (found.length > 0) return found;
  }
  return [];
}

const wordsOf = (text: string): string[] => text.split(/[\s,;/()_-]+/).filter((word) => word !== "");
