/** Identifies the client of a request, so that a traffic split always gives it the same version. */
import { overlap, rangeOf } from "../../../../hub-core/base/network/network-addresses.ts";
import type { HeaderReader } from "../../../../lib/http/request-head.ts";
import { peerOf } from "../../../../lib/proxy/upstream-request.ts";
import { clientOf, networkOf } from "./client-rate.ts";

/** A longer chain of proxies is not searched. */
const MOST_PROXIES = 8;
const OWN_MACHINE = ["127.0.0.1", "::1"];

/**
 * Only Cloudflare keeps clients from setting `cf-connecting-ip`. A node believes headers only if they come from one of
 * `trustedProxies`, which are addresses or networks with spaces between them. Returns null if the client is unknown.
 */
export function clientAddressOf(headers: HeaderReader, cf: Request["cf"], trustedProxies = ""): string | null {
  const peer = peerOf(cf);
  if (peer === null) return clientOf(headers);
  const isTrusted = (address: string): boolean => isTrustedProxy(address, trustedProxies);
  if (!isTrusted(peer)) return networkOf(peer);
  // An unlisted proxy may pass on a client's own `x-forwarded-for`.
  if (trustedProxies === "") return clientOf(headers) ?? networkOf(peer);
  // Each proxy appends its own peer, so the entries before the last untrusted one come from the client.
  const chain = (headers.get("x-forwarded-for") ?? "").split(",").slice(-MOST_PROXIES).map(withoutPort);
  const client = chain.findLast((address) => !isAddress(address) || !isTrusted(address)) ?? chain[0];
  return client && isAddress(client) ? networkOf(client) : (clientOf(headers) ?? networkOf(peer));
}

/** Without a list, a node trusts a proxy on its own machine. */
export function isTrustedProxy(address: string, trustedProxies: string): boolean {
  if (trustedProxies === "") return OWN_MACHINE.includes(address);
  return trustedProxies.split(" ").some((proxy) => overlap(proxy, address));
}

/** Some load balancers add the port, which changes with each connection. */
function withoutPort(entry: string): string {
  return peerOf({ clientIp: entry.trim() } as unknown as Request["cf"]) as string;
}

function isAddress(text: string): boolean {
  return !text.includes("/") && rangeOf(text) !== null;
}
