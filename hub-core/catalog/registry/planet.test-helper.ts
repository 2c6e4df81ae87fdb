/** Hub identities and configurations for tests. */

import type { HubConfig, LimitsConfig, RegistryConfig } from "../../base/config/hub-config.ts";
import { profileValues } from "../../base/config/resolve-settings.ts";
import type { HubId, HubIdentity } from "../../base/types.ts";

export function hub(
  hubId: HubId,
  tier: HubIdentity["tier"],
  region: string,
  parent: HubId | null,
  latitude = 0,
  longitude = 0,
): HubIdentity {
  return { hubId, tier, region, coordinates: { latitude, longitude }, parent, address: `https://${hubId}.example` };
}

/** One global hub in the west, regions `r1`, `r2`, … each 20 degrees farther east, with local hubs a degree apart. */
export function planet(regions: number, localsEach: number): HubIdentity[] {
  const hubs = [hub("g", "global", "r1", null, 10, 0)];
  for (let r = 1; r <= regions; r++) {
    hubs.push(hub(`r${r}`, "regional", `r${r}`, "g", 0, 20 * r));
    for (let l = 1; l <= localsEach; l++) hubs.push(hub(`r${r}-l${l}`, "local", `r${r}`, `r${r}`, l, 20 * r));
  }
  return hubs;
}

export function testConfig(
  self: HubIdentity,
  registry: Partial<RegistryConfig> = {},
  limits: Partial<LimitsConfig> = {},
  restMs = 0,
): HubConfig {
  const { network, gossip, membership, consensus, routing, state, ...defaults } = profileValues("responsive");
  return {
    hub: self,
    seeds: [],
    above: [],
    named: [self.hubId],
    network: { ...network, connectionTimeoutMs: 1_000, leaseMs: 600_000, restMs },
    gossip: { ...gossip, hopLimit: 8 },
    membership,
    consensus,
    routing,
    state,
    registry: {
      ...defaults.registry,
      tombstoneTtlMs: 3_600_000,
      deregisterAfterMs: 0,
      adoptsEarly: registry?.adoptAfterMs === undefined,
      ...registry,
    },
    limits: { ...defaults.limits, ...limits },
  };
}
