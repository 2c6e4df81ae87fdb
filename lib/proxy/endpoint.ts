/** Parses and classifies a cluster's endpoint URL, and caches the result. */

import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import {
  isHttp,
  isNodeEndpoint,
  isTunnel,
  tunnelIndex,
  tunnelOrigin,
} from "../../hub-core/base/network/endpoint-address.ts";
import { isAddress, isLoopback, isPublicHost, unbracketed } from "../../hub-core/base/network/public-host.ts";
import type { OutgoingCalls } from "../outgoing-calls.ts";
import type { PrivateNetworks } from "./private-networks.ts";

export interface Endpoint {
  readonly origin: string;
  /** Origin and path, without a trailing slash. */
  readonly base: string;
  readonly query: string;
  readonly host: string;
  /** Host and port. */
  readonly authority: string;
  /** False for private and loopback hosts, which the proxy refuses by default to prevent SSRF. */
  readonly isPublic: boolean;
  /** True if the host is an IP literal. */
  readonly isBare: boolean;
  readonly isLoopback: boolean;
  /** True for a node endpoint. */
  readonly isAtNode: boolean;
}

const MAX_KNOWN = 8_192;
const known = new BoundedMap<string, Endpoint>(MAX_KNOWN);

export function endpointOf(address: string): Endpoint {
  const before = known.get(address);
  if (before) return before;
  const { origin, protocol, pathname, search, hostname, port } = new URL(
    isTunnel(address) ? tunnelOrigin(tunnelIndex(address)) : address,
  );
  const endpoint = {
    origin,
    base: `${origin}${pathname.replace(/\/+$/, "")}`,
    query: search.slice(1),
    host: hostname,
    authority: `${hostname}:${port || (protocol === "https:" ? 443 : 80)}`,
    isPublic: isPublicHost(hostname),
    isBare: isAddress(unbracketed(hostname)),
    isLoopback: isLoopback(hostname),
    isAtNode: isNodeEndpoint(origin),
  };
  known.set(address, endpoint);
  return endpoint;
}

/** The kinds of addresses that a Worker may fetch besides public host names. */
export interface Reach {
  readonly mayBePrivate: boolean;
  /** Cloudflare does not fetch IP literals. It returns its own error page instead. */
  readonly mayBeBare: boolean;
  /** The Worker's private networks, and whether this request may enter them. */
  readonly networks?: PrivateNetworks;
  readonly mayEnter?: boolean;
  /** True for a site process that reaches node endpoints. */
  readonly hasMesh?: boolean;
  /** Only for promotions, notifications and DNS providers. */
  readonly calls?: OutgoingCalls;
}

export function mayFetch(
  url: string | null,
  { mayBePrivate, mayBeBare, networks, mayEnter = true, hasMesh = false }: Reach,
): url is string {
  // The router names a tunnelled cluster only to an asker that may use tunnels.
  if (url === null || !isHttp(url)) return url !== null && isTunnel(url);
  if (networks?.of(url)) return mayEnter;
  const { isPublic, isBare, isAtNode } = endpointOf(url);
  if (isAtNode) return hasMesh;
  return (isPublic || mayBePrivate) && (!isBare || mayBeBare);
}
