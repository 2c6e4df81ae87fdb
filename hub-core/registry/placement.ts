/** Which hub takes a cluster: the nearest living one with room. Room elsewhere is hearsay, so the taker decides. */
import type { HubView } from "../common/catalog-view.ts";
import { fibreRttMs } from "../common/great-circle.ts";
import type { HubId, HubIdentity, Millis, RegionId } from "../common/types.ts";
import { type Coordinates, TIERS } from "../common/types.ts";
import type { ClusterRecord } from "../wire/catalog.ts";
import { asCarried } from "../wire/catalog.ts";
import type { Assignments } from "./assignments.ts";
import type { Catalog } from "./catalog.ts";

/** A regional or global hub has other things to do: it is as good as a local one this much farther off, per tier. */
export const TIER_PENALTY_MS = 25;

export function placementCost(hub: Pick<HubView, "coordinates" | "tier">, at: Coordinates): number {
  const tiersAboveLocal = TIERS.length - 1 - TIERS.indexOf(hub.tier);
  return distanceMs(hub.coordinates, at) + tiersAboveLocal * TIER_PENALTY_MS;
}

/** `claimed`: clusters already promised to the hub that its record does not count yet. */
export function hasRoom({ state, record }: HubView, claimed = 0): boolean {
  return state === "alive" && record !== null && !record.draining && record.clusters + claimed < record.capacity;
}

/** Nearest first; ids settle ties, so that every hub draws the same list from the same view. */
export function nearestFirst<Hub extends Pick<HubView, "hubId" | "coordinates" | "tier">>(
  hubs: Iterable<Hub>,
  at: Coordinates,
): Hub[] {
  const costs = new Map<HubId, number>();
  const sorted = [...hubs];
  for (const hub of sorted) costs.set(hub.hubId, placementCost(hub, at));
  const cost = ({ hubId }: Hub) => costs.get(hubId) ?? 0;
  return sorted.sort((a, b) => cost(a) - cost(b) || (a.hubId < b.hubId ? -1 : 1));
}

/** The nearest by distance alone, whatever its tier. */
export function nearestTo(at: Coordinates, hubs: Iterable<HubView>): HubView | undefined {
  let best: HubView | undefined;
  let bestCost = Number.POSITIVE_INFINITY;
  for (const hub of hubs) {
    const cost = distanceMs(hub.coordinates, at);
    if (cost < bestCost || (cost === bestCost && best && hub.hubId < best.hubId)) {
      best = hub;
      bestCost = cost;
    }
  }
  return best;
}

/**
 * By coordinates as the wire carries them: a hub that measured from its own unrounded ones could think another nearer at the
 * same place, the other could think the same of it, and neither would act.
 */
function distanceMs(a: Coordinates, b: Coordinates): number {
  return fibreRttMs(asCarried(a), asCarried(b));
}

// Who of the hubs within reach takes a cluster that needs another owner: the nearest with room.

export interface Within {
  readonly self: HubIdentity;
  readonly catalog: Catalog;
  readonly assignments: Assignments;
}

/** What this round has promised so far. */
export type Offers = ReadonlyMap<HubId, readonly ClusterRecord[]>;

/** First within the region, then among all of this hub's peers. `roomHere`: whether this hub itself is one of them. */
export function newOwnerOf(
  { coordinates }: ClusterRecord,
  region: RegionId,
  { self, catalog, assignments }: Within,
  offers: Offers,
  roomHere: boolean,
  now: Millis,
): HubView | undefined {
  const promised = (hub: HubId) => assignments.promisedTo(hub) + (offers.get(hub)?.length ?? 0);
  const open = [...catalog.hubs()].filter((hub) =>
    hub.hubId === self.hubId
      ? roomHere
      : catalog.directory.isMember(hub.hubId) &&
        hasRoom(hub, promised(hub.hubId)) &&
        !assignments.avoids(hub.hubId, now),
  );
  const near = open.filter((hub) => hub.region === region);
  return nearestFirst(near.length > 0 ? near : open, coordinates)[0];
}

// Why no hub takes another cluster: this hub by its own count, the others by what they last told.

interface Here {
  readonly used: number;
  readonly capacity: number;
  readonly draining: boolean;
}

export interface Shortage {
  readonly hubs: number;
  readonly used: number;
  readonly capacity: number;
  /** Of `capacity`, on hubs that take nothing new. */
  readonly draining: number;
  readonly detail: string;
}

export function shortageOf(self: HubId, here: Here, hubs: Iterable<HubView>): Shortage {
  let known = 1;
  let { used, capacity } = here;
  let draining = here.draining ? here.capacity - here.used : 0;
  let told = 0;
  for (const hub of hubs) {
    const { hubId, record, state } = hub;
    if (hubId === self || !record || state !== "alive") continue;
    known += 1;
    used += record.clusters;
    capacity += record.capacity;
    if (record.draining) draining += Math.max(0, record.capacity - record.clusters);
    else if (hasRoom(hub)) told += record.capacity - record.clusters;
  }
  const full = `${used} of ${capacity} places on ${known} living hubs are taken`;
  const closed = draining > 0 ? `, ${draining} are on hubs that drain` : "";
  // Those that were asked said no: what they told of themselves before is a moment old.
  const detail =
    told > 0
      ? `The nearest hubs were asked and are full. By what was last told, ${full}${closed}: try again in a second.`
      : `No living hub has room: ${full}${closed}.`;
  return { hubs: known, used, capacity, draining, detail };
}
