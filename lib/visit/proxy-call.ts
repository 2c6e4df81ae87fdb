/** Makes the visit of a call to `/proxy`, at an edge or in the agent. */

import type { NamedHeaders } from "../http/request-head.ts";
import type { RequestedPath } from "../proxy/requested-path.ts";
import type { Visit } from "./visit.ts";

export interface ProxyRequest extends Pick<Visit, "id" | "method"> {
  readonly headers: NamedHeaders;
  readonly url: URL;
  readonly path: RequestedPath;
  readonly hasOwnToken: boolean;
}

/** The client of a caller that passes the response on, as a Worker does with `mpreg.fetch`. */
export interface StatedVisitor {
  /** The visitor sees the service at the root of this origin. */
  readonly origin: URL;
  readonly address: string | null;
}

/**
 * The caller is the visitor. `peer` is null on Cloudflare, and `mount` is what precedes `/proxy` in the caller's path.
 * Only a trusted peer may name the host and the scheme.
 */
export function visitOfCaller(request: ProxyRequest, peer: string | null, mount = "", isTrusted = true): Visit {
  const { id, method, headers, url, path, hasOwnToken } = request;
  // Trust `cf-connecting-ip` only on Cloudflare. Elsewhere any client can set it.
  const address = peer ?? headers.get("cf-connecting-ip");
  return {
    id,
    arrivedAt: Date.now(),
    method,
    headers,
    scheme: url.protocol.slice(0, -1),
    authority: headers.get("host") ?? url.host,
    host: url.hostname,
    path: mount + url.pathname,
    search: path.search,
    address,
    mayFollowProxy: peer === null ? address === null : isTrusted,
    hasOwnToken,
  };
}

export function visitOfStated(request: ProxyRequest, { origin, address }: StatedVisitor, mayPassCache = false): Visit {
  const { id, method, headers, path, hasOwnToken } = request;
  return {
    id,
    arrivedAt: Date.now(),
    method,
    headers,
    scheme: origin.protocol.slice(0, -1),
    authority: origin.host,
    host: origin.hostname,
    path: `/${path.rest}`,
    search: path.search,
    address,
    mayPassCache,
    hasOwnToken,
  };
}
