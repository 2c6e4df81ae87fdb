/** Reads the ids of cloud regions and zones. Hyphens matter: `us-west-2` (AWS) is in Oregon, `us-west2` (Google) in Los Angeles. */
import { CLOUD_REGIONS } from "./cloud-regions.ts";

const PROVIDERS: Readonly<Record<string, Readonly<Record<string, string>>>> = CLOUD_REGIONS;
const ALSO_CALLED: Readonly<Record<string, string>> = {
  gcp: "google",
  gcloud: "google",
  amazon: "aws",
  linode: "akamai",
  ovhcloud: "ovh",
};
/** Providers that need no table, because all their ids contain a city or an airport. */
const WITHOUT_TABLE = ["vultr", "scaleway", "fly", "ionos", "leaseweb"];

/** Prefixes that providers put before a city or an airport in an id, besides countries. */
const CONTINENTS = ["eu", "ap", "na", "sa", "me", "af", "il", "uk"];
/** The names that providers' consoles show for a region: `US East (N. Virginia)`, `us-east-1 (N. Virginia)`, `Asia Pacific (Tokyo)`. */
const SHOWN_NAME =
  /^((?:us|eu|europe|asia pacific|africa|south america|middle east|[a-z]+-[a-z]+-?\d)[ a-z]*) \((.+)\)$/;

/** Patterns of ids that contain an airport code: AWS Local Zones and their zone ids. */
const WITH_AIRPORT = [/^[a-z]{2}-[a-z]+-\d-(?:wl\d-)?([a-z]{3})-(?:\d[a-z]|wlz-\d)$/, /^[a-z]+\d-([a-z]{3})\d-az\d$/];
/** Three letters with an area or a number: `nyc3`, `hel1-dc2`, `se-sto`, `de-fra1`, `eu-west-par-a`. */
const WITH_CODE =
  /^(?:([a-z]{2})-(?:(?:north|south|east|west|central)+-(?:lz-)?)?)?([a-z]{3})(?:-?\d{1,2})?(?:-dc\d+|-[a-z])?$/;
const COMPASS = /^(gov|north|south|east|west|central)+$/;

/**
 * Returns the place names for a region or zone, such as `us-east-1a`, `use1-az1`, `europe-west1-b`, `aws:us-east-1` or
 * `West US 2`. There are several if providers use the same id. `findPlace` accepts all of them.
 */
export function placesOfRegion(query: string): readonly string[] {
  const [provider, id] = withProvider(query.trim().toLowerCase());
  const [, shown, detail] = SHOWN_NAME.exec(id) ?? [];
  if (shown !== undefined && detail !== undefined) {
    const found = placesOfRegion(/\d/.test(shown) ? shown : detail);
    return found.length > 0 ? found : [detail];
  }
  const written = id.replace(/[\s_.]+/g, "-");
  const tables = provider === undefined ? Object.values(PROVIDERS) : [PROVIDERS[provider] ?? {}];
  const zoned = /\d/.test(written) ? regionsOfZone(written) : [];
  for (const region of [written, ...zoned]) {
    const found = tables.flatMap((regions) => regions[region] ?? []);
    if (found.length > 0) return [...new Set(found)];
  }
  if (!/north|south|east|west|central/.test(written)) return [];
  return [...new Set([CLOUD_REGIONS.azure, ...tables].flatMap((regions) => inAnyOrder(regions, written)))];
}

/** Returns all known region ids, for spelling suggestions. */
export function regionIds(): string[] {
  return Object.values(PROVIDERS).flatMap((regions) => Object.keys(regions));
}

/**
 * Extracts the city or airport, and the country, from an id such as `eu-frankfurt-1`, `us-west-2-lax-1a`
 * or the UN/LOCODE `DEFRA`. Returns null if the text has none of these forms.
 */
export function cityInRegion(query: string): { readonly city: string; readonly country: string | null } | null {
  const [, id] = withProvider(query.trim().toLowerCase());
  for (const form of WITH_AIRPORT) {
    const airport = form.exec(id)?.[1];
    if (airport !== undefined) return { city: airport, country: null };
  }
  const unLocode = /^([a-z]{2})([a-z]{3})$/.exec(id);
  if (unLocode) return { city: unLocode[2] ?? "", country: unLocode[1] ?? "" };
  const [, area = "", city = ""] = /^([a-z]{2})-([a-z]{4,})(?:-(?:\d{1,2}|[a-z]))?$/.exec(id) ?? [];
  if (city === "" || COMPASS.test(city)) return null;
  return { city, country: CONTINENTS.includes(area) ? null : area };
}

/** Extracts a data centre's three letters, and its country if the id has one. */
export function codeInRegion(query: string): { readonly code: string; readonly country: string | null } | null {
  const [provider, id] = withProvider(query.trim().toLowerCase());
  const [, area, code] = WITH_CODE.exec(id.replace(/[_/]/g, "-")) ?? [];
  if (code === undefined || (code === id && provider === undefined)) return null;
  return { code, country: area === undefined || CONTINENTS.includes(area) ? null : area };
}

function withProvider(query: string): readonly [provider: string | undefined, id: string] {
  const [, name = "", id = ""] = /^([a-z]+)[\s:/]+(.+)$/.exec(query) ?? [];
  const provider = ALSO_CALLED[name] ?? name;
  return Object.hasOwn(PROVIDERS, provider) || WITHOUT_TABLE.includes(provider) ? [provider, id] : [undefined, query];
}

function regionsOfZone(zone: string): string[] {
  const shortened = /^([a-z]+\d)(?:-az\d)?$/.exec(zone)?.[1];
  const spelledOut = Object.keys(PROVIDERS.aws ?? {}).filter((region) => zoneIdOf(region) === shortened);
  return [
    // AWS: us-east-1a
    zone.replace(/(?<=-\d)[a-z]$/, ""),
    // Google: europe-west1-b; Azure: westus2-1, westus2-az1
    zone.replace(/(?<=[a-z]\d*)-(?:[a-z]|\d|az\d)$/, ""),
    // Hetzner, OVH: fsn1, fsn1-dc14, GRA11
    zone.replace(/^([a-z]{3})\d+(?:-dc\d+)?$/, "$1"),
    ...spelledOut,
  ];
}

/** Returns the prefix of a region's AWS zone ids: `us-east-1` → `use1`, `ap-northeast-1` → `apne1`. */
function zoneIdOf(region: string): string {
  return region.replace(/north|south|east|west|central|gov/g, (word) => word[0] ?? "").replaceAll("-", "");
}

/**
 * Finds the places of the regions whose id has the same words as `written`, in any order. `West US 2` and `uswest2`
 * both match Azure's `westus2`.
 */
function inAnyOrder(regions: Readonly<Record<string, string>>, written: string): string[] {
  const wanted = wordsOf(written);
  return Object.entries(regions).flatMap(([id, place]) => (wordsOf(id) === wanted ? place : []));
}

function wordsOf(id: string): string {
  return (id.match(/north|south|east|west|central|\d+|[a-z]+?(?=north|south|east|west|central|\d|-|$)/g) ?? [])
    .sort()
    .join(" ");
}
