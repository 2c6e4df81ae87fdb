/** Builds the URL and headers of the request that the proxy sends to a cluster. */
import { decodeJwt } from "jose";
import { bearerToken } from "../../durable-objects/links/peer-token.ts";
import type { Federation } from "../../hub-core/config/index.ts";
import { REQUEST_ID_HEADER } from "../http/index.ts";
import { endpointOf } from "./endpoint.ts";
import type { RequestedPath } from "./requested-path.ts";

/** Hop-by-hop headers (RFC 9110 §7.6.1), including legacy ones. */
const HOP_BY_HOP = [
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
const OTHER_FORWARDED = /^(forwarded|x-forwarded-(?!(for|host|proto)$).*|x-original-(host|url)|x-rewrite-url|x-host)$/;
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

export interface Passing {
  /** The request id, which the client also receives. */
  readonly requestId: string;
  /** Identifies this federation's own tokens, which are stripped. Other tokens are passed to the cluster. */
  readonly tokens: Pick<Federation["settings"]["security"], "issuer" | "audience">;
}

export function upstreamHeaders(request: Received, { host, protocol }: URL, { requestId, tokens }: Passing): Headers {
  const headers = new Headers(request.headers);
  dropHopByHop(headers);
  for (const name of [...headers.keys()]) if (OWN.test(name)) headers.delete(name);
  if (isOurs(bearerToken(headers.get("authorization")), tokens)) headers.delete("authorization");
  const peer = peerOf(request);
  // Trust `cf-connecting-ip` only on Cloudflare. Elsewhere any client can set it.
  const known = peer === null ? request.headers.get("cf-connecting-ip") : null;
  const client = known ?? peer;
  const passed = headers.get("x-forwarded-for");
  // Earlier entries are client-controlled. The last one is the address that the edge saw.
  if (client !== null && passed?.split(",").at(-1)?.trim() !== client) {
    headers.set("x-forwarded-for", passed === null ? client : `${passed}, ${client}`);
  }
  // Services build links from these headers. On Cloudflare no trusted proxy is in front, so drop the client's values.
  if (known !== null) for (const name of [...headers.keys()]) if (OTHER_FORWARDED.test(name)) headers.delete(name);
  const isSaid = (name: string): boolean => known === null && headers.has(name);
  headers.set(REQUEST_ID_HEADER, requestId);
  if (!isSaid("x-forwarded-host")) headers.set("x-forwarded-host", request.headers.get("host") ?? host);
  if (!isSaid("x-forwarded-proto")) headers.set("x-forwarded-proto", protocol.slice(0, -1));
  headers.append("via", PSEUDONYM);
  headers.delete("host");
  if (isWebSocket(request)) headers.set("upgrade", "websocket");
  return headers;
}

export function isWebSocket(request: Received): boolean {
  return request.headers.get("upgrade")?.toLowerCase() === "websocket";
}

export function passesOf(headers: Headers): number {
  return (headers.get("via") ?? "").split(",").filter((hop) => hop.trim() === PSEUDONYM).length;
}

/** Removes the standard hop-by-hop headers and those listed in `Connection`. */
export function dropHopByHop(headers: Headers): void {
  const named = headers.get("connection")?.split(",") ?? [];
  for (const name of HOP_BY_HOP) headers.delete(name);
  // `delete` throws on an invalid header name.
  for (const name of named.map((each) => each.trim())) if (/^[\w!#$%&'*+.^`|~-]+$/.test(name)) headers.delete(name);
}

/** The TCP peer's address, which self-hosted workerd provides in `cf.clientIp`. Null on Cloudflare. */
function peerOf({ cf }: Received): string | null {
  const said = (cf as { readonly clientIp?: unknown } | undefined)?.clientIp;
  return typeof said === "string" ? said.replace(/:\d+$/, "").replace(/^\[|\]$/g, "") : null;
}

/** Compares only issuer and audience. Stripping a token does not require verifying it. */
function isOurs(token: string | null, { issuer, audience }: Passing["tokens"]): boolean {
  if (token?.split(".").length !== 3) return false;
  try {
    const { iss, aud } = decodeJwt(token);
    return iss === issuer && (audience === null || [aud].flat().includes(audience));
  } catch {
    // Not a JWT, so the token must be meant for the service.
    return false;
  }
}
