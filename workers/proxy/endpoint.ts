/** Parses a cluster's endpoint URL and caches the result. */

import { isLoopback } from "../../hub-core/config/index.ts";
import { isAddress, isPublicHost } from "./public-host.ts";

export interface Endpoint {
  /** Origin and path, without a trailing slash. */
  readonly base: string;
  readonly query: string;
  readonly host: string;
  /** Host and port. */
  readonly authority: string;
  /** False for private and loopback hosts, which the proxy refuses by default. */
  readonly isPublic: boolean;
  /** True if the host is an IP literal. */
  readonly isBare: boolean;
  readonly isLoopback: boolean;
}

const MAX_KNOWN = 1_024;
const known = new Map<string, Endpoint>();

export function endpointOf(address: string): Endpoint {
  const before = known.get(address);
  if (before) return before;
  const { origin, protocol, pathname, search, hostname, port } = new URL(address);
  const endpoint = {
    base: `${origin}${pathname.replace(/\/+$/, "")}`,
    query: search.slice(1),
    host: hostname,
    authority: `${hostname}:${port || (protocol === "https:" ? 443 : 80)}`,
    isPublic: isPublicHost(hostname),
    isBare: isAddress(hostname),
    isLoopback: isLoopback(hostname),
  };
  if (known.size >= MAX_KNOWN) known.delete(known.keys().next().value as string);
  known.set(address, endpoint);
  return endpoint;
}
