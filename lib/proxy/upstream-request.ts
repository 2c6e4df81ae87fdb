/** Builds the URL and headers of the request that the proxy sends to a cluster. */
import { decodeJwt } from "jose";
import type { Federation } from "../../hub-core/base/config/index.ts";
import { isForFederation, isIssuer, type OidcConfig } from "../../hub-core/base/network/oidc.ts";
import { bearerToken, TOKEN_HEADER } from "../http/bearer-token.ts";
import { HeaderCopy, type HeaderEditor, type HeaderReader, type NamedHeaders } from "../http/request-head.ts";
import { REQUEST_ID_HEADER } from "../http/request-id.ts";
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
/** Other headers with which a client could spoof the original host or URL. */
export const OTHER_FORWARDED =
  /^(forwarded|x-forwarded-(?!(for|host|proto)$).*|x-original-(host|url)|x-rewrite-url|x-host)$/;
/** Internal headers of MPREG and Cloudflare, which clusters do not receive. */
const OWN = /^(x-mpreg-|cf-)/;
const PSEUDONYM = "1.1 mpreg";
/** Hop limit. It stops loops when a cluster's address points back at an edge. */
export const MAX_PASSES = 3;

/** Merges the endpoint's query with the client's. `search` includes the leading `?`. */
export function upstreamUrl(address: string, { rest, search }: Pick<RequestedPath, "rest" | "search">): string {
  const { base, query } = endpointOf(address);
  const asked = search.slice(1);
  const both = query === "" || asked === "" ? query + asked : `${query}&${asked}`;
  return `${base}/${rest}${both === "" ? search : `?${both}`}`;
}

type Received = Pick<Request, "headers" | "cf">;

export const ORIGIN_HEADER = "x-mpreg-origin";
export const ADDRESS_HEADER = "x-mpreg-client-address";

/** The client of a caller that passes the response on. */
export interface Visitor {
  /** The visitor sees the service at the root of this origin. */
  readonly origin: URL;
  readonly address: string | null;
}

export interface Passing {
  /** The request id, which the client also receives. */
  readonly requestId: string;
  /** Identifies this federation's own tokens, which are stripped. Other tokens are passed to the cluster. */
  readonly tokens: Pick<Federation["settings"]["security"], "issuer" | "audience"> & {
    readonly oidc?: OidcConfig | null;
  };
  /** True if `authorization` is already known to hold one of them. */
  readonly isVerified?: boolean;
  readonly visitor?: Visitor | null;
}

/** `given` is a copy of the request's headers, if the caller already has one. */
export function upstreamHeaders(
  request: Received,
  url: URL,
  passing: Passing,
  given: HeaderCopy = new HeaderCopy(request.headers),
): Headers {
  const headers = new Headers(request.headers);
  rewriteRequest(headers, given, peerOf(request.cf), url, passing);
  if (isWebSocket(given)) headers.set("upgrade", "websocket");
  return headers;
}

/** Changes `headers`, which is a copy of `given`, into those for the cluster. */
export function rewriteRequest(
  headers: HeaderEditor,
  given: NamedHeaders,
  peer: string | null,
  url: URL,
  { requestId, tokens, isVerified, visitor }: Passing,
): void {
  // Trust `cf-connecting-ip` only on Cloudflare. Elsewhere any client can set it.
  const known = visitor ? visitor.address : peer === null ? given.get("cf-connecting-ip") : null;
  const isFirstProxy = Boolean(visitor) || known !== null;
  const hopByHop = hopByHopOf(given);
  for (const name of given.names) {
    // Services build links from these headers. On Cloudflare no trusted proxy is in front, so drop the client's values.
    const isSpoofed = isFirstProxy && OTHER_FORWARDED.test(name);
    if (name === "host" || isSpoofed || hopByHop.includes(name) || OWN.test(name)) headers.delete(name);
  }
  const authorization = given.get("authorization");
  const isRepeated = authorization !== null && authorization === given.get(TOKEN_HEADER);
  if (isVerified || isRepeated || isOurs(bearerToken(authorization), tokens)) headers.delete("authorization");
  const kept = (name: string): string | null => (hopByHop.includes(name) ? null : given.get(name));
  const client = known ?? peer;
  const passed = kept("x-forwarded-for");
  // Earlier entries are client-controlled. The last one is the address that the edge saw.
  if (client !== null && passed?.split(",").at(-1)?.trim() !== client) {
    headers.set("x-forwarded-for", passed === null ? client : `${passed}, ${client}`);
  }
  // Cloudflare appends to `x-forwarded-for` on the way to a proxied host, so no position in that list is reliable.
  if (client !== null) headers.set(ADDRESS_HEADER, client);
  else if (visitor) headers.delete("x-forwarded-for");
  const isSaid = (name: string): boolean => !isFirstProxy && kept(name) !== null;
  headers.set(REQUEST_ID_HEADER, requestId);
  if (!isSaid("x-forwarded-host"))
    headers.set("x-forwarded-host", visitor?.origin.host ?? given.get("host") ?? url.host);
  if (!isSaid("x-forwarded-proto")) headers.set("x-forwarded-proto", (visitor?.origin ?? url).protocol.slice(0, -1));
  headers.append("via", PSEUDONYM);
}

/** Whether a cluster can tell who the client is. `cookies` are the ones that the cluster gets. */
export function hasCredentials(headers: HeaderReader, cookies = headers.get("cookie")): boolean {
  return Boolean(cookies || headers.get("authorization") || headers.get("x-api-key"));
}

export function isWebSocket(headers: HeaderReader): boolean {
  return headers.get("upgrade")?.toLowerCase() === "websocket";
}

export function passesOf(headers: HeaderReader): number {
  return (
    headers
      .get("via")
      ?.split(",")
      .filter((hop) => hop.trim() === PSEUDONYM).length ?? 0
  );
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
function isOurs(token: string | null, { issuer, audience, oidc }: Passing["tokens"]): boolean {
  if (token?.split(".").length !== 3) return false;
  try {
    const { iss, aud, azp } = decodeJwt(token);
    if (oidc && isIssuer(iss, oidc) && isForFederation({ aud, azp }, oidc)) return true;
    return iss === issuer && (audience === null || [aud].flat().includes(audience));
  } catch {
    // Not a JWT, so the token must be meant for the service.
    return false;
  }
}
