/** Finds the edge that hosts a remote hub. */
import type { Deployment } from "../../../durable-objects/deployment/index.ts";
import { edgeUrl } from "../../../durable-objects/links/index.ts";
import type { HubId } from "../../../hub-core/base/types.ts";
import type { Destination } from "./forward.ts";
import type { Hubs } from "./hubs.ts";

/**
 * Checks the configuration first, then asks this region's hubs, which learn addresses only from authenticated peers and
 * operators. Returns null if the hub is unknown or its address is not a valid edge URL.
 */
export async function locateHub(
  hub: HubId,
  { federation, region, regionUrls }: Pick<Deployment, "federation" | "region" | "regionUrls">,
  hubs: Pick<Hubs, "ask">,
): Promise<Destination | null> {
  const named = federation.hubs.find(({ id }) => id === hub);
  const url = named && named.region !== region.id ? regionUrls.get(named.region) : undefined;
  if (named && url !== undefined) return { hub, region: named.region, url };
  const { reply } = await hubs.ask({ kind: "locate", hubId: hub });
  if (!reply.ok) return null;
  const told = reply.value;
  const address = edgeUrl(told.address);
  return address === null ? null : { hub, region: told.region, url: address };
}
