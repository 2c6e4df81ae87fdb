/** Gets the leases of `single_active` services from the regions. They are never stored, so a new isolate has none. */

import type { Coordinates } from "../../hub-core/base/types.ts";
import type { SiteRegion } from "../../hub-core/sites/site-hosts.ts";
import { peerKeysOf } from "../../lib/env.ts";
import { edgeUrl } from "../../lib/http/peer-address.ts";
import { fetchLeases } from "../../lib/single-active/lease-call.ts";
import type { LeaseSource } from "../../lib/single-active/lease-keeper.ts";
import { USER_AGENT } from "../../lib/version.ts";
import type { Service } from "./catalog.ts";
import { regionsToCall } from "./env.ts";
import type { Scope } from "./follower.ts";

export function leaseSourceOf({ namespace, rules }: Service, from: Coordinates, { env, ctx }: Scope): LeaseSource {
  const name = { namespace, service: rules.name };
  return {
    ...name,
    ask: (turn) => {
      const regions = regionsToCall(env, from);
      const { url } = regions[turn % regions.length] as SiteRegion;
      return fetchLeases(
        edgeUrl(url) ?? url,
        name,
        { peerKeys: peerKeysOf(env), userAgent: USER_AGENT },
        env.FETCH_REGION,
      );
    },
    keep: (work) => ctx.waitUntil(work),
  };
}
