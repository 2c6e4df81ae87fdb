/**
 * A fast parser for common route queries. Position and sticky key are parsed directly, and the rest is validated once
 * and cached. Unusual or invalid queries fall back to the regular route.
 */
import type { z } from "@hono/zod-openapi";
import { routeQuerySchema } from "./schemas.ts";

export type RouteQuery = z.output<typeof routeQuerySchema>;

/** Matches queries that need no percent-decoding. */
const PLAIN = /^\?[\w.:@,=&-]{1,1024}$/;
const DEGREES = /^-?\d{1,3}(\.\d{1,15})?$/;
const MAX_PARAMETERS = 32;
const MAX_STICKY = 256;
const MAX_JUDGED = 512;

export class PlainQueries {
  readonly #judged = new Map<string, RouteQuery | null>();

  read(search: string): RouteQuery | null {
    if (!PLAIN.test(search)) return null;
    let lat: string | undefined;
    let lon: string | undefined;
    let sticky: string | undefined;
    let common = "";
    for (const parameter of search.slice(1).split("&")) {
      if (lat === undefined && parameter.startsWith("lat=")) lat = parameter.slice(4);
      else if (lon === undefined && parameter.startsWith("lon=")) lon = parameter.slice(4);
      else if (sticky === undefined && parameter.startsWith("sticky=")) sticky = parameter.slice(7);
      else common += `&${parameter}`;
    }
    const query = this.#common(common);
    if (query === null || sticky === "" || (sticky?.length ?? 0) > MAX_STICKY) return null;
    const asked = sticky === undefined ? query : { ...query, sticky };
    if (lat === undefined && lon === undefined) return asked;
    const at = { lat: degrees(lat, 90), lon: degrees(lon, 180) };
    return Number.isNaN(at.lat + at.lon) ? null : { ...asked, ...at };
  }

  #common(text: string): RouteQuery | null {
    const before = this.#judged.get(text);
    if (before !== undefined) return before;
    const judged = judge(text);
    if (this.#judged.size >= MAX_JUDGED) this.#judged.delete(this.#judged.keys().next().value as string);
    this.#judged.set(text, judged);
    return judged;
  }
}

function degrees(text: string | undefined, most: number): number {
  const value = text !== undefined && DEGREES.test(text) ? Number(text) : Number.NaN;
  return Math.abs(value) <= most ? value : Number.NaN;
}

/** Validates the cacheable part of a query, which excludes `lat`, `lon` and `sticky`. */
function judge(text: string): RouteQuery | null {
  const parameters = [...new URLSearchParams(text)];
  const named = Object.fromEntries(parameters);
  const isList = Object.keys(named).length < parameters.length;
  const hasOwn = "lat" in named || "lon" in named || "sticky" in named;
  if (isList || hasOwn || parameters.length > MAX_PARAMETERS) return null;
  return routeQuerySchema.safeParse(named).data ?? null;
}
