/** Asks an edge for a route. */
import { joinTags } from "../lib/http/tag-list.ts";
import type { Call, Decision } from "./typed.ts";

/** Query parameters of `GET /api/route`. */
export interface RouteQuestion {
  readonly service: string;
  /** A city, IATA code, cloud region or hub id. Without `from` or `lat` and `lon`, the edge geolocates the client. */
  readonly from?: string;
  readonly lat?: number;
  readonly lon?: number;
  readonly version?: string;
  readonly tags?: readonly string[];
  readonly namespace?: string;
  readonly jurisdiction?: string;
  readonly exclude?: readonly string[];
  /** Requests with the same key go to the same cluster for as long as it is eligible. */
  readonly sticky?: string;
  readonly strategy?: "best" | "nearest" | "least_loaded" | "weighted";
  readonly limit?: number;
  readonly max_age_ms?: number;
  readonly explain?: boolean;
}

/** A `RouteQuestion` as it is sent. */
export type RouteQuery = Readonly<Record<string, string>>;

export function askRoute(call: Call, query: RouteQuery, init: RequestInit = {}): Promise<Decision> {
  return call((edge) =>
    edge.api.route.$get({ query: query as RouteQuery & { service: string } }, { init }),
  ) as Promise<Decision>;
}

export function toQuery(question: RouteQuestion, visitor?: Request): RouteQuery {
  const isPlaced = (question.from ?? question.lat ?? question.lon ?? null) !== null;
  const said = Object.entries({ ...question, ...(!isPlaced && positionOf(visitor)) }).flatMap(([name, value]) => {
    if (value === undefined || value === null) return [];
    if (name === "tags" && Array.isArray(value)) return [[name, joinTags(value.map(String))]];
    return [[name, typeof value === "boolean" ? String(Number(value)) : String(value)]];
  });
  return Object.fromEntries(said);
}

/**
 * Options that name the visitor's data centre to the edge behind a binding, which usually runs there too (LAT-14). Unlike
 * a header, `cf` cannot be set by a visitor.
 */
export function dataCentreHint(visitor: Request | undefined): RequestInit {
  const visitorColo = (visitor as { cf?: Record<string, unknown> } | undefined)?.cf?.colo;
  if (typeof visitorColo !== "string" || visitor?.headers?.get("cf-placement")?.startsWith("remote")) return {};
  return { cf: { visitorColo } } as RequestInit;
}

/** Where Cloudflare has located the sender of a request. */
export function positionOf(request: Request | undefined): { lat: number; lon: number } | null {
  const { latitude, longitude } = (request as { cf?: Record<string, unknown> } | undefined)?.cf ?? {};
  const lat = Number.parseFloat(String(latitude));
  const lon = Number.parseFloat(String(longitude));
  return Math.abs(lat) <= 90 && Math.abs(lon) <= 180 ? { lat, lon } : null;
}
