/**
 * Places a cluster on the nearest live hub with free capacity. Published capacities can be stale, so the target hub may
 * still refuse.
 */
import type { HubView } from "../../../base/machine/catalog-view.ts";
import { fibreRttMs } from "../../../base/network/great-circle.ts";
import {
  type Coordinates,
  type HubId,
  type HubIdentity,
  type Millis,
  type RegionId,
  TIERS,
} from "../../../base/types.ts";
import { asCarried, type ClusterRecord } from "../../../base/wire/catalog.ts";
import type { Catalog } from "../merged/catalog.ts";
import type { Assignments } from "./assignments.ts";

/** Latency penalty per tier above local. Regional and global hubs have other duties, so local hubs are preferred. */
export const TIER_PENALTY_MS = 25;

export function placementCost(hub: Pick<HubView, "coordinates" | "tier">, at: Coordinates): number {
  const tiersAboveLocal = TIERS.length - 1 - TIERS.indexOf(hub.tier);
  return distanceMs(hub.coordinates, at) + tiersAboveLocal * TIER_PENALTY_MS;
}

/**
 * True if the hub can take another cluster. `claimed` is the number of clusters offered to the hub that its record does
 * not include yet.
 */
export function hasRoom({ state, record }: HubView, claimed = 0): boolean {
  return state === "alive" && record !== null && !record.draining && record.clusters + claimed < record.capacity;
}

/** Sorts by placement cost and then by id, so that all hubs compute the same order. */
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

/** Returns the nearest hub, without a tier penalty. */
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
 * Rounds coordinates as on the wire. Otherwise two hubs at the same place could each consider the other nearer, and
 * neither would act.
 */
function distanceMs(a: Coordinates, b: Coordinates): number {
  return fibreRttMs(asCarried(a), asCarried(b));
}

// Chooses a cluster's new owner, which is the nearest reachable hub with free capacity.

export interface Within {
  readonly self: HubIdentity;
  readonly catalog: Catalog;
  readonly assignments: Assignments;
}

/** Clusters assigned to each hub so far in the current batch. */
export type Offers = ReadonlyMap<HubId, readonly ClusterRecord[]>;

/**
 * Returns the nearest hub that can take the cluster, preferably in `region`. `roomHere` says whether this hub is a
 * candidate itself.
 */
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

// This hub's current cluster count and limit, for the error that explains why no hub can take a cluster.

interface Here {
  readonly used: number;
  readonly capacity: number;
  readonly draining: boolean;
}

export interface Shortage {
  readonly hubs: number;
  readonly used: number;
  readonly capacity: number;
  /** Free slots that are unavailable because their hubs are draining. */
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
  const full = `${used} of ${capacity} cluster slots on ${known} live hubs are taken`;
  const closed = draining > 0 ? `, ${draining} are on draining hubs` : "";
  // Published counts lag, so they can show free slots on hubs that have just refused the cluster.
  const detail =
    told > 0
      ? `The nearest hubs are full. According to the latest reports, ${full}${closed}. Try again in a second.`
      : `No live hub has room: ${full}${closed}.`;
  return { hubs: known, used, capacity, draining, detail };
}
