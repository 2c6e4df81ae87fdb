/** Derives each hub's identity, seeds and settings from the federation file. */
import type { HubId, HubIdentity, RegionId } from "../types.ts";
import type { Federation, FederationHub } from "./federation-file.ts";
import type { HubConfig } from "./hub-config.ts";
import { leanHubsOf } from "./lean-hubs.ts";
import { failureDomains } from "./placement.ts";

/** Returns the base URL of a region's edge, which can depend on the caller's location. */
export type AddressOf = (region: RegionId) => string;

export function hubIdentity(hub: FederationHub, addressOf: AddressOf): HubIdentity {
  return {
    hubId: hub.id,
    tier: hub.tier,
    region: hub.region,
    coordinates: hub.coordinates,
    parent: hub.parent,
    address: hub.url ?? addressOf(hub.region),
  };
}

export function hubConfigs(federation: Federation, addressOf: AddressOf): HubConfig[] {
  return federation.hubs.map((hub) => configOf(federation, hub, addressOf));
}

/** Returns null if the hub is not in the federation file. */
export function hubConfigOf(federation: Federation, id: HubId, addressOf: AddressOf): HubConfig | null {
  const hub = federation.hubs.find((candidate) => candidate.id === id);
  return hub === undefined ? null : configOf(federation, hub, addressOf);
}

function configOf(federation: Federation, hub: FederationHub, addressOf: AddressOf): HubConfig {
  const { network, gossip, membership, consensus, registry, state, routing, limits } = federation.settings;
  const seeds = federation.hubs
    .filter((other) => other.id !== hub.id && sharesGroup(hub, other))
    .map((other) => hubIdentity(other, addressOf));
  const parent = federation.hubs.find(({ id }) => id === hub.parent);
  const above = federation.hubs
    .filter((other) => parent !== undefined && parent.parent !== null && sharesGroup(parent, other))
    .filter((other) => other.parent !== parent?.id)
    .map((other) => hubIdentity(other, addressOf));
  const sections = { network, gossip, membership, consensus, registry, state, routing, limits };
  const named = federation.hubs.map(({ id }) => id);
  return {
    hub: hubIdentity(hub, addressOf),
    seeds,
    above,
    named,
    namedRegions: federation.hubs.map(({ region }) => region),
    ...(leanHubsOf(federation, hub.tier === "local" ? hub.parent : hub.id).length > 0 && { hasLeanHubs: true }),
    failureDomains: failureDomains(federation.regions),
    ...sections,
  };
}

/** True if `other` is the hub's parent, sibling or child. */
function sharesGroup(hub: FederationHub, other: FederationHub): boolean {
  return other.id === hub.parent || other.parent === hub.id || (hub.parent !== null && other.parent === hub.parent);
}
