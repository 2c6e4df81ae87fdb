/** Builds the list of country, state and province names that can qualify a city. */

import { nameKey } from "../../../hub-core/base/config/places/name-key.ts";
import { greatCircleKm } from "../../../hub-core/base/network/great-circle.ts";
import { type Airport, type City, readCountries, readRegions } from "./sources.ts";

/** Countries in which a city is commonly qualified by its state or province. */
const WITH_AREAS = new Set(["AU", "BR", "CA", "DE", "GB", "IN", "MX", "US"]);
const SPOKEN: Readonly<Record<string, string>> = {
  usa: "US",
  "united states of america": "US",
  america: "US",
  uae: "AE",
  "great britain": "GB",
  holland: "NL",
  korea: "KR",
};

/** Maps GeoNames province numbers to ISO 3166-2 codes, by majority vote of nearby airports, which have ISO codes. */
export function isoAreas(cities: readonly City[], airports: readonly Airport[]): Map<string, string> {
  const votes = new Map<string, Map<string, number>>();
  const byCountry = Map.groupBy(cities, ({ country }) => country);
  for (const airport of airports) {
    if (!WITH_AREAS.has(airport.iso_country)) continue;
    const at = { latitude: Number(airport.latitude_deg), longitude: Number(airport.longitude_deg) };
    const near = (byCountry.get(airport.iso_country) ?? [])
      .filter(({ latitude }) => Math.abs(latitude - at.latitude) < 0.5)
      .map((city) => ({ city, km: greatCircleKm(at, city) }))
      .sort((a, b) => a.km - b.km)[0]?.city;
    if (!near) continue;
    const area = `${near.country}.${near.area}`;
    const counts = votes.getOrInsertComputed(area, () => new Map<string, number>());
    const code = airport.iso_region.slice(3);
    counts.set(code, (counts.get(code) ?? 0) + 1);
  }
  return new Map(
    [...votes].map(([area, counts]) => [area, [...counts].sort((a, b) => b[1] - a[1])[0]?.[0] ?? ""] as const),
  );
}

/** Returns lines of the form `key country` or `key country.area`. */
export function areaLines(known: ReadonlySet<string>): string[] {
  const lines = new Set<string>();
  const english = new Intl.DisplayNames("en", { type: "region" });
  const short = new Intl.DisplayNames("en", { type: "region", style: "short" });
  for (const { code, name } of readCountries()) {
    const { language } = new Intl.Locale(`und-${code}`).maximize();
    const own = new Intl.DisplayNames(language, { type: "region" });
    for (const text of [code, name, english.of(code), short.of(code), own.of(code)]) {
      lines.add(`${nameKey(text ?? code)} ${code}`);
    }
  }
  for (const [text, code] of Object.entries(SPOKEN)) lines.add(`${nameKey(text)} ${code}`);
  for (const { code, name } of readRegions()) {
    const area = code.replace("-", ".");
    if (known.has(area)) for (const text of [code.slice(3), name]) lines.add(`${nameKey(text)} ${area}`);
  }
  return [...lines].sort();
}
