/** Behind a proxy such as Caddy, the visitor's address and scheme are in the proxy's headers. */
import ipaddr from "ipaddr.js";
import type { SiteVisit } from "../../../../workers/site/visit.ts";

type Seen = Pick<SiteVisit, "headers" | "address" | "scheme">;

/** `proxies` are addresses or networks. Returns a function that corrects the visits which come from them. */
export function behindProxies(proxies: readonly string[]): <V extends Seen>(visit: V) => V {
  if (proxies.length === 0) return (visit) => visit;
  const networks = proxies.map((text) => ipaddr.parseCIDR(text.includes("/") ? text : wholeOf(text)));
  const isTrusted = (text: string): boolean => {
    const address = ipaddr.process(text);
    return networks.some((network) => address.kind() === network[0].kind() && address.match(network));
  };
  /** Most requests come from the same proxy, whose address need not be parsed again. */
  let proxy: string | null = null;
  return (visit) => {
    const { address: peer } = visit;
    if (peer === null || (peer !== proxy && !(ipaddr.isValid(peer) && isTrusted(peer)))) return visit;
    proxy = peer;
    return from(lastOf(visit.headers.get("x-forwarded-for")), visit);
  };
}

/** The node's Caddy appends its peer to the list, and keeps earlier entries only if that peer is a trusted proxy. */
export function asForwarded<V extends Seen>(visit: V): V {
  const list = visit.headers.get("x-forwarded-for") ?? "";
  return from(list.split(",").at(-2)?.trim() || lastOf(list), visit);
}

function from<V extends Seen>(address: string, visit: V): V {
  const { address: peer, headers } = visit;
  const scheme = lastOf(headers.get("x-forwarded-proto")).toLowerCase();
  return {
    ...visit,
    address: address || peer,
    scheme: scheme === "https" || scheme === "http" ? scheme : visit.scheme,
  };
}

function wholeOf(address: string): string {
  return `${address}/${address.includes(":") ? 128 : 32}`;
}

/** A proxy appends what it has seen. The entries before come from the visitor. */
function lastOf(list: string | null): string {
  return list === null ? "" : list.slice(list.lastIndexOf(",") + 1).trim();
}
