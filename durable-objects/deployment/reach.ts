/** The addresses that a deployment may fetch for its users. The proxy and notifications follow the same rule. */
import { endpointOf, type Reach } from "../../lib/proxy/endpoint.ts";
import type { Deployment } from "./deployment.ts";

/** `clusters` is the network of a self-hosted Worker. */
export function reachOf(
  { federation, region, regionUrls, outgoingCalls }: Deployment,
  clusters: Fetcher | null,
): Reach {
  const here = regionUrls.get(region.id);
  const isLocal = here !== undefined && endpointOf(here).isLoopback;
  return {
    mayBePrivate: federation.settings.proxy.privateEndpoints ?? isLocal,
    mayBeBare: isLocal || clusters !== null,
    calls: outgoingCalls,
  };
}
