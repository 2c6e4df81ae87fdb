/** Geolocates a client that does not state its position. */
import type { Coordinates } from "../../../hub-core/base/types.ts";
import type { Position } from "../../../hub-core/catalog/routing/index.ts";
import type { PlaceFinder } from "./place.ts";

export interface NetworkHints {
  /** `request.cf`, if present. */
  readonly cf: object | null;
  /** The client's position according to the edge that forwarded the request. */
  readonly forwarded: Coordinates | null;
  readonly region: { readonly id: string; readonly coordinates: Coordinates };
}

/** Uses the IP address's coordinates, then the city of its time zone, and finally this edge's region. */
export function networkPosition({ cf, forwarded, region }: NetworkHints, findPlace: PlaceFinder): Position {
  const passedOn = forwarded === null ? null : coordinatesOf(forwarded.latitude, forwarded.longitude);
  if (passedOn) return { ...passedOn, source: "request" };
  const { latitude, longitude, timezone }: { latitude?: unknown; longitude?: unknown; timezone?: unknown } = cf ?? {};
  const located = coordinatesOf(latitude, longitude);
  if (located) return { ...located, source: "request" };
  const city = typeof timezone === "string" ? cityOf(timezone) : null;
  const found = city === null ? null : findPlace(city);
  if (found?.ok) return { ...found.coordinates, source: "timezone", place: found.name };
  return { ...region.coordinates, source: "region", place: region.id };
}

/** Parses numbers or numeric strings. Returns null unless both are in range. */
export function coordinatesOf(latitude: unknown, longitude: unknown): Coordinates | null {
  const lat = numberOf(latitude);
  const lon = numberOf(longitude);
  return Math.abs(lat) <= 90 && Math.abs(lon) <= 180 ? { latitude: lat, longitude: lon } : null;
}

function numberOf(value: unknown): number {
  if (typeof value === "number") return value;
  return typeof value === "string" && value.trim() !== "" ? Number(value) : Number.NaN;
}

/** `America/Argentina/Buenos_Aires` → `Buenos Aires`. Null for zones without a city, such as `Etc/UTC`. */
function cityOf(zone: string): string | null {
  const parts = zone.split("/");
  const city = parts.at(-1);
  return parts.length < 2 || parts[0] === "Etc" || city === undefined ? null : city.replaceAll("_", " ");
}
