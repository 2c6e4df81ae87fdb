/**
 * A fast parser for common route queries. Position and sticky key are parsed directly, and the rest is validated once
 * and cached. Unusual or invalid queries fall back to the full path.
 */
import type { z } from "@hono/zod-openapi";
import { ignoredAmong } from "../../../../lib/http/route-parameters.ts";
import { routeQuerySchema } from "../../handlers/routing/route/index.ts";

export type RouteQuery = z.output<typeof routeQuerySchema>;

/** Matches queries that every parser decodes alike, because they escape only printable ASCII and have no fragment. */
const PLAIN = /^\?(?:[\w.:@,=&+*~^-]|%[2-7][\dA-F]){1,1024}$/;
/** Matches sticky keys that need no decoding. */
const STICKY = /^[^%+]{1,256}$/;
const DEGREES = /^-?\d{1,3}(\.\d{1,15})?$/;
const MAX_CACHED = 512;

/** Valid queries, both whole ones and their common parts. A service usually repeats its whole query. */
const wholeQueries = new Map<string, RouteQuery>();
const commonParts = new Map<string, RouteQuery>();

export function routeQueryOf(search: string): RouteQuery | null {
  return cached(wholeQueries, search, parse);
}

function parse(search: string): RouteQuery | null {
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
  const query = cached(commonParts, common, judge);
  if (query === null || (sticky !== undefined && !STICKY.test(sticky))) return null;
  if (lat === undefined && lon === undefined) return { sticky, ...query };
  const located = { sticky, lat: degrees(lat, 90), lon: degrees(lon, 180), ...query };
  return Number.isNaN(located.lat) || Number.isNaN(located.lon) ? null : located;
}

function cached(cache: Map<string, RouteQuery>, text: string, read: typeof parse): RouteQuery | null {
  const before = cache.get(text);
  if (before) return before;
  const query = read(text);
  if (cache.size >= MAX_CACHED) cache.clear();
  if (query) cache.set(text, query);
  return query;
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
  if (isList || hasOwn || ignoredAmong(Object.keys(named)).length > 0) return null;
  return routeQuerySchema.safeParse(named).data ?? null;
}
