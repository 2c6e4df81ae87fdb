/** The URL of the request that a proxy sends to a cluster, and what a proxy reads from the client's headers. */
import { decodeJwt } from "jose";
import type { Federation } from "../../hub-core/base/config/index.ts";
import { isForAudience } from "../../hub-core/base/network/audience.ts";
import { isForFederation, isIssuer, type OidcConfig } from "../../hub-core/base/network/oidc.ts";
import type { Problem } from "../../hub-core/base/problem.ts";
import { bearerToken, TOKEN_HEADER } from "../http/bearer-token.ts";
import type { HeaderReader } from "../http/request-head.ts";
import { endpointOf } from "./endpoint.ts";
import type { RequestedPath } from "./requested-path.ts";

/** Hop-by-hop headers (RFC 9110 §7.6.1), including legacy ones. */
export const HOP_BY_HOP = [
  "connection",
  "keep-alive",
  "proxy-authenticate",
  "proxy-authorization",
  "proxy-connection",
  "te",
  "trailer",
  "transfer-encoding",
  "upgrade",
];
/** The entry that a proxy adds to `Via`. */
export const VIA_ENTRY = "1.1 mpreg";
/** Hop limit. It stops loops when a cluster's address points back at an edge. */
export const MAX_PASSES = 3;

/** Merges the endpoint's query with the client's. `search` includes the leading `?`. */
export function upstreamUrl(address: string, { rest, search }: Pick<RequestedPath, "rest" | "search">): string {
  const { base, query } = endpointOf(address);
  const asked = search.slice(1);
  const both = query === "" || asked === "" ? query + asked : `${query}&${asked}`;
  return `${base}/${rest}${both === "" ? search : `?${both}`}`;
}

export const ORIGIN_HEADER = "x-mpreg-origin";
export const ADDRESS_HEADER = "x-mpreg-client-address";
/** A caller may repeat a request whose error lacks this header, because no cluster has got it. */
export const ATTEMPTS_HEADER = "x-mpreg-attempts";
/** The code of the problem that an error page replaces. */
export const ERROR_HEADER = "x-mpreg-error";

/** Identifies this federation's own tokens. */
type OwnTokens = Pick<Federation["settings"]["security"], "issuer" | "audience"> & {
  readonly oidc?: OidcConfig | null;
};

/** Whether `authorization` holds a token of this federation. Other tokens are meant for the cluster. */
export function hasOwnToken(headers: HeaderReader, tokens: OwnTokens): boolean {
  const authorization = headers.get("authorization");
  if (authorization === null) return false;
  return authorization === headers.get(TOKEN_HEADER) || isOurs(bearerToken(authorization), tokens);
}

/** Whether a cluster that gets these headers can tell who the client is. */
export function hasCredentials(sent: HeaderReader): boolean {
  return Boolean(sent.get("cookie") || sent.get("authorization") || sent.get("x-api-key"));
}

export function isWebSocket(headers: HeaderReader): boolean {
  return headers.get("upgrade")?.toLowerCase() === "websocket";
}

export function passesOf(headers: HeaderReader): number {
  return (
    headers
      .get("via")
      ?.split(",")
      .filter((hop) => hop.trim() === VIA_ENTRY).length ?? 0
  );
}

export function proxyLoop(service: string): Problem {
  const detail = `A cluster of ${service} has an address that points back at an edge. Register the cluster's own address.`;
  return { status: 508, code: "proxy_loop", detail };
}

/** The standard hop-by-hop headers and those listed in `Connection`. */
export function hopByHopOf(headers: HeaderReader): readonly string[] {
  const listed = headers.get("connection");
  if (listed === null || listed === "keep-alive") return HOP_BY_HOP;
  return [...HOP_BY_HOP, ...listed.split(",").map((name) => name.trim().toLowerCase())];
}

/** The TCP peer's address, which self-hosted workerd provides in `cf.clientIp`. Null on Cloudflare. */
export function peerOf(cf: Request["cf"]): string | null {
  const said = (cf as { readonly clientIp?: unknown } | undefined)?.clientIp;
  if (typeof said !== "string") return null;
  if (said.startsWith("[")) return said.slice(1, said.indexOf("]"));
  // An IPv6 address without brackets has no port.
  const colon = said.indexOf(":");
  return colon > 0 && colon === said.lastIndexOf(":") ? said.slice(0, colon) : said;
}

/** Compares only issuer and audience. Stripping a token does not require verifying it. */
function isOurs(token: string | null, { issuer, audience, oidc }: OwnTokens): boolean {
  if (token?.split(".").length !== 3) return false;
  try {
    const claims = decodeJwt(token);
    if (oidc && isIssuer(claims.iss, oidc) && isForFederation(claims, oidc)) return true;
    return claims.iss === issuer && isForAudience(claims, audience);
  } catch {
    // Not a JWT, so the token must be meant for the service.
    return false;
  }
}
