/** The order in which a region's hubs are tried when the client addresses none. */
import { greatCircleKm } from "../../../hub-core/base/network/great-circle.ts";
import type { Coordinates, HubId, Tier } from "../../../hub-core/base/types.ts";

export interface Placed {
  readonly id: HubId;
  readonly tier: Tier;
  readonly coordinates: Coordinates;
}

const RANK: Readonly<Record<Tier, number>> = { local: 0, regional: 1, global: 2 };

/** Sorts by tier (local first), then full before lean, then by distance to the client, then by id. */
export function nearestFirst(hubs: readonly Placed[], client: Coordinates, lean?: ReadonlySet<HubId>): HubId[] {
  return hubs
    .map((hub) => ({
      hub,
      rank: 2 * RANK[hub.tier] + (lean?.has(hub.id) ? 1 : 0),
      km: greatCircleKm(hub.coordinates, client),
    }))
    .sort((a, b) => a.rank - b.rank || a.km - b.km || (a.hub.id < b.hub.id ? -1 : 1))
    .map(({ hub }) => hub.id);
}

/** Sorts the highest tier first, because those hubs know the most about other regions. */
export function widestFirst(hubs: readonly Placed[]): HubId[] {
  return [...hubs].sort((a, b) => RANK[b.tier] - RANK[a.tier] || (a.id < b.id ? -1 : 1)).map(({ id }) => id);
}
