/** The facts about a request that need no catalog. No header of the visitor is trusted. */

import type { Position } from "../../hub-core/catalog/routing/index.ts";
import { hostName } from "../../hub-core/services/declaration/hosts.ts";
import { countryOf } from "../../hub-core/services/traffic/figures.ts";
import type { SiteRegion } from "../../hub-core/sites/site-hosts.ts";
import { HeaderCopy, type NamedHeaders } from "../../lib/http/request-head.ts";
import { requestIdOf } from "../../lib/http/request-id.ts";
import { peerOf } from "../../lib/proxy/upstream-request.ts";
import type { Visit } from "../../lib/visit/visit.ts";
import { coordinatesOf } from "../base/position/network-position.ts";
import { nearestRegions, regionsOf, type SiteEnv } from "./env.ts";

export interface SiteVisit extends Visit {
  readonly position: Position;
  /** The name under which the request counts in the traffic's origins. */
  readonly origin: string;
}

/** Parts of a path that `fetch` would resolve. They must not lead out of a prefix, or out of an endpoint's own path. */
const UNRESOLVED = /\/(\.|%2e)|\\/i;

export function visitOf(request: Request, env: SiteEnv): SiteVisit {
  return visitFrom(request, new HeaderCopy(request.headers), env);
}

/** Both runtimes make their visits here. */
export function visitFrom(
  { url, method, cf }: Pick<Request, "url" | "method" | "cf">,
  headers: NamedHeaders,
  env: SiteEnv,
): SiteVisit {
  // Parsing the URL would take longer than choosing the cluster.
  const hostAt = url.indexOf("://") + 3;
  const pathAt = url.indexOf("/", hostAt);
  const queryAt = url.indexOf("?", pathAt);
  const authority = url.slice(hostAt, pathAt);
  const path = queryAt < 0 ? url.slice(pathAt) : url.slice(pathAt, queryAt);
  const position = positionOf(cf, env);
  return {
    id: requestIdOf(headers),
    arrivedAt: Date.now(),
    method,
    headers,
    scheme: url.slice(0, hostAt - 3),
    authority,
    host: hostName(authority),
    path: UNRESOLVED.test(path) ? new URL(`http://site${path}`).pathname : path,
    search: queryAt < 0 ? "" : url.slice(queryAt),
    // Only Cloudflare keeps visitors from setting `cf-connecting-ip`.
    address: env.MPREG_SELF_HOSTED ? peerOf(cf) : headers.get("cf-connecting-ip"),
    position,
    origin: countryOf(cf?.country) ?? position.place ?? (nearestRegions(env, position)[0] as SiteRegion).id,
  };
}

function positionOf(cf: Request["cf"], env: SiteEnv): Position {
  const { latitude, longitude } = coordinatesOf(cf?.latitude, cf?.longitude) ?? {};
  if (latitude !== undefined && longitude !== undefined) return { latitude, longitude, source: "request" };
  const [{ id, coordinates }] = regionsOf(env);
  return { latitude: coordinates.latitude, longitude: coordinates.longitude, source: "region", place: id };
}
