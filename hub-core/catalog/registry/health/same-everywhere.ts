import { isLoopback } from "../../../base/config/index.ts";
import { isPublicHost } from "../../../base/network/public-host.ts";
import type { HubIdentity } from "../../../base/types.ts";

/**
 * True if the URL leads to the same machine from every hub. Elsewhere, a private address may belong to another copy of
 * the service, which would vouch for a dead cluster and receive its check's secrets.
 */
export function isSameEverywhere(url: string, hubs: readonly Pick<HubIdentity, "address">[]): boolean {
  const { hostname } = new URL(url);
  // Search domains complete a name with one label, or one that ends as in Kubernetes and in home networks.
  if (isPublicHost(hostname) && /[.:]/.test(hostname) && !/\.(svc|lan)\.?$/.test(hostname)) return true;
  const hosts = hubs.map(({ address }) => (URL.canParse(address) ? new URL(address).hostname : ""));
  // All hubs reach each other at their addresses, so these mean the same to all of them.
  return isLoopback(hostname) ? hosts.every(isLoopback) : hosts.includes(hostname);
}
