/** Reads a call of `/proxy`. Its `x-mpreg-*` routing headers mirror the parameters of `GET /api/route`. */
import { byLabel } from "../../hub-core/base/cluster-labels.ts";
import type { Problem } from "../../hub-core/base/problem.ts";
import type { Coordinates } from "../../hub-core/base/types.ts";
import { invalid } from "../http/problem.ts";
import type { HeaderReader, NamedHeaders } from "../http/request-head.ts";
import {
  filterMeant,
  type ParameterName,
  type QueryFault,
  ROUTE_DEFAULTS,
  type RouteQuery,
  readRouteQuery,
} from "../http/route-query.ts";
import { type RequestedPath, requestedPath } from "./requested-path.ts";
import type { Spillable } from "./spilling/queues.ts";
import { MAX_PASSES, ORIGIN_HEADER, passesOf, proxyLoop } from "./upstream-request.ts";

export interface ProxyCall {
  readonly path: RequestedPath;
  readonly query: RouteQuery;
  readonly position: Coordinates | null;
}

/** How the caller of a proxy sets each parameter. With a steering header, it influences which cluster it gets. */
const SET_BY: Readonly<Record<ParameterName, "steering header" | "header" | "path" | "position header" | null>> = {
  service: "path",
  lat: "position header",
  lon: "position header",
  tags: "steering header",
  tag: "steering header",
  version: "steering header",
  namespace: "header",
  ...byLabel(() => "steering header" as const),
  exclude: "steering header",
  // The caller can try keys until one leads to a version.
  sticky: "steering header",
  strategy: "steering header",
  max_age_ms: "header",
  from: null,
  measured: null,
  limit: null,
  explain: null,
};

const PREFIX = "x-mpreg-";
const NAMES = Object.keys(SET_BY) as readonly ParameterName[];
const STEERING = NAMES.filter((name) => SET_BY[name] === "steering header");
const FILTERS = STEERING.filter((name) => name !== "sticky");
const CONSTRAINTS = NAMES.filter((name) => SET_BY[name] === "header" || STEERING.includes(name)).map((name) => ({
  name,
  header: `${PREFIX}${name.replaceAll("_", "-")}`,
}));

export const CONSTRAINT_HEADERS: Readonly<Record<string, string>> = Object.fromEntries(
  CONSTRAINTS.map(({ name, header }) => [name, header]),
);

export const POSITION_HEADER = "x-mpreg-position";
const INVALID_POSITION = invalid([
  { path: `header.${POSITION_HEADER}`, message: "expected a latitude and a longitude in degrees, such as 1.35,103.82" },
]);

export function readCall(url: URL, service: string, headers: Pick<NamedHeaders, "get" | "names">): Problem | ProxyCall {
  const path = requestedPath(url, service);
  if (!path) {
    const detail = `The path escapes the service ${service}. Resolve .. segments before you send the request.`;
    return { status: 400, code: "path_invalid", detail };
  }
  const misspelt = misspeltHeader(headers.names);
  if (misspelt) return misspelt;
  const query = constraintsOf(service, headers);
  if (Array.isArray(query)) return invalid(faultsOf(query));
  const stated = headers.get(POSITION_HEADER);
  const position = stated === null ? null : positionOf(stated);
  if (stated !== null && !position) return INVALID_POSITION;
  return passesOf(headers) < MAX_PASSES ? { path, query, position } : proxyLoop(service);
}

/** Without the filter that was meant, the call could reach a wrong cluster. Other unknown headers may be a newer client's. */
function misspeltHeader(names: readonly string[]): Problem | null {
  for (const name of names) {
    if (!name.startsWith(PREFIX) || CONSTRAINTS.some(({ header }) => header === name)) continue;
    const meant = filterMeant(name.slice(PREFIX.length));
    if (meant)
      return invalid([{ path: `header.${name}`, message: `is unknown. Did you mean ${CONSTRAINT_HEADERS[meant]}?` }]);
  }
  return null;
}

function positionOf(text: string): Coordinates | null {
  const degrees = text.split(",").map((part) => (part.trim() === "" ? Number.NaN : Number(part)));
  const [latitude = Number.NaN, longitude = Number.NaN] = degrees;
  return degrees.length === 2 && Math.abs(latitude) <= 90 && Math.abs(longitude) <= 180
    ? { latitude, longitude }
    : null;
}

/** Whether the caller influences which cluster it gets. That matters only for plain `/proxy`, which anybody may call. */
export function isSteered(query: RouteQuery): boolean {
  return setsAny(query, STEERING);
}

/** Whether the caller leaves out clusters or changes their order. A sticky key only chooses among equal ones. */
export function isFiltered(query: RouteQuery): boolean {
  return setsAny(query, FILTERS);
}

function setsAny(query: RouteQuery, names: readonly ParameterName[]): boolean {
  const defaults: Partial<RouteQuery> = ROUTE_DEFAULTS;
  return names.some((name) => {
    const value = query[name];
    return Array.isArray(value) ? value.length > 0 : value !== defaults[name];
  });
}

function constraintsOf(service: string, headers: HeaderReader): RouteQuery | QueryFault[] {
  const given: [string, string][] = [["service", service]];
  for (const { name, header } of CONSTRAINTS) {
    const value = headers.get(header);
    // A Worker may pass on a session's cookie that is empty, because its visitor has signed out.
    const isUnset = value === "" && name === "sticky" && headers.get(ORIGIN_HEADER) !== null;
    if (value !== null && !isUnset) given.push([name, value]);
  }
  return readRouteQuery(given);
}

/** Reports validation errors under the header names that the client used. */
function faultsOf(faults: readonly QueryFault[]): { readonly path: string; readonly message: string }[] {
  return faults.map(({ name, message }) => {
    const header = CONSTRAINT_HEADERS[name];
    return { path: header === undefined ? "path.service" : `header.${header}`, message };
  });
}

/** The strategy `nearest` ignores load. */
export function spillableOf({ path, query }: ProxyCall): Spillable | undefined {
  return query.strategy === "nearest" ? undefined : { page: path.rest, sticky: query.sticky ?? null };
}
