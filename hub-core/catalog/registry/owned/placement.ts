/**
 * Places a cluster on the nearest live hub with free capacity. Published capacities can be stale, so the target hub may
 * still refuse.
 */
import type { HubView } from "../../../base/machine/catalog-view.ts";
import { fibreRttMs } from "../../../base/network/great-circle.ts";
import { type Coordinates, type HubId, type RegionId, TIERS } from "../../../base/types.ts";
import { asCarried, type HubRecord } from "../../../base/wire/catalog.ts";
import { type Applicant, type Slot, spareSlot } from "./capacity.ts";
import { amountsIn, type Occupancy } from "./occupancy.ts";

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

/** Returns the slot that another hub has for the applicant, according to its records. */
export function slotAt(hub: HubView, occupancy: Occupancy, applicant: Applicant, claimed = 0): Slot | null {
  if (hasRoom(hub, claimed)) return "free";
  const { state, record } = hub;
  const counts = state === "alive" && record && !record.draining && occupancy.of(hub);
  if (!counts) return null;
  // The counts are published later than the hub's record, and what they lack may belong to the applicant.
  const { clusters, adopted } = amountsIn(counts);
  const uncounted = Math.max(0, record.clusters - clusters - adopted);
  return spareSlot(counts, record.capacity, applicant, claimed + uncounted);
}

/** Returns the hubs with the best kind of slot that any of them has. */
export function withBestSlot(hubs: Iterable<HubView>, slotOf: (hub: HubView) => Slot | null): HubView[] {
  const bySlot = Map.groupBy(hubs, slotOf);
  return bySlot.get("free") ?? bySlot.get("expired") ?? bySlot.get("reserve") ?? [];
}

/** Sorts by placement cost and then by id, so that all hubs compute the same order. */
export function nearestFirst<Hub extends Pick<HubView, "hubId" | "coordinates" | "tier">>(
  hubs: Iterable<Hub>,
  at: Coordinates,
  costOf = (hub: Hub): number => placementCost(hub, at),
): Hub[] {
  const costed = Array.from(hubs, (hub) => ({ hub, cost: costOf(hub) }));
  return costed.sort((a, b) => a.cost - b.cost || (a.hub.hubId < b.hub.hubId ? -1 : 1)).map(({ hub }) => hub);
}

/** Returns the nearest hub, without a tier penalty. */
export function nearestTo(at: Coordinates, hubs: Iterable<HubView>): HubView | undefined {
  return nearestFirst(hubs, at, (hub) => distanceMs(hub.coordinates, at))[0];
}

/** Returns the nearest of the hubs, preferably one in `region`. */
export function nearestIn(region: RegionId, hubs: readonly HubView[], at: Coordinates): HubView | undefined {
  const inside = hubs.filter((hub) => hub.region === region);
  return nearestFirst(inside.length > 0 ? inside : hubs, at)[0];
}

/**
 * Rounds coordinates as on the wire. Otherwise two hubs at the same place could each consider the other nearer, and
 * neither would act.
 */
function distanceMs(a: Coordinates, b: Coordinates): number {
  return fibreRttMs(asCarried(a), asCarried(b));
}

type Slots = Pick<HubRecord, "clusters" | "capacity" | "draining">;

/** `draining` counts the free slots that are unavailable because their hubs are draining. */
type Shortage = Readonly<Record<"hubs" | "used" | "capacity" | "draining", number> & { detail: string }>;

/** Explains why no hub can take a cluster. `here` has this hub's present figures, because its record may lag. */
export function shortageOf(self: HubId, here: Slots, hubs: readonly HubView[]): Shortage {
  const others = hubs.filter(({ hubId, state }) => hubId !== self && state === "alive");
  const all = [here, ...others.flatMap(({ record }) => record ?? [])];
  const sum = (of: (slots: Slots) => number): number => all.reduce((total, slots) => total + of(slots), 0);
  const used = sum((each) => each.clusters);
  const capacity = sum((each) => each.capacity);
  const draining = sum((each) => (each.draining ? Math.max(0, each.capacity - each.clusters) : 0));
  const full = `${used} of ${capacity} cluster slots on ${all.length} live hubs are taken`;
  const closed = draining > 0 ? `, ${draining} are on draining hubs` : "";
  // Published counts lag, so they can show free slots on hubs that have just refused the cluster.
  const detail = others.some((hub) => hasRoom(hub))
    ? `The nearest hubs are full. According to the latest reports, ${full}${closed}. Try again in a second.`
    : `No live hub has room: ${full}${closed}. Remove clusters, raise limits.max_clusters or add hubs.`;
  return { hubs: all.length, used, capacity, draining, detail };
}
