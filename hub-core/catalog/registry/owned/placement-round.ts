/**
 * Chooses the owners of many clusters as registrations would. Hubs are sorted only once for each place, and for places in
 * other regions only if some region overflows.
 */
import type { HubView } from "../../../base/machine/catalog-view.ts";
import type { HubId, RegionId } from "../../../base/types.ts";
import type { ClusterPlace } from "./cluster-place.ts";
import { nearestFirst } from "./placement.ts";

export class PlacementRound {
  readonly #hubs: readonly HubView[];
  /** How many more clusters each hub can take. */
  readonly #room: Map<HubId, number>;
  readonly #orders = new Map<string, readonly HubView[]>();
  readonly #home: RegionId;
  readonly #roomIn = new Map<RegionId, number>();
  /** The clusters that fit into other regions, and have no owner yet. Null once a cluster has not fitted into its region. */
  #deferred: ClusterPlace[] | null = [];

  constructor(hubs: readonly HubView[], home: RegionId, roomAt: (hub: HubView) => number) {
    this.#home = home;
    this.#hubs = hubs;
    this.#room = new Map(hubs.map((hub) => [hub.hubId, Math.max(0, roomAt(hub))]));
    for (const { hubId, region } of hubs)
      this.#roomIn.set(region, (this.#roomIn.get(region) ?? 0) + (this.#room.get(hubId) ?? 0));
  }

  /** True if `take` leaves out no hub any more, because a region has overflowed. */
  get hasOverflowed(): boolean {
    return this.#deferred === null;
  }

  /** Returns the nearest hub with room, preferably in the cluster's region. It may leave out a hub outside `home`. */
  take(place: ClusterPlace): HubId | undefined {
    const room = this.#roomIn.get(place.region) ?? 0;
    this.#roomIn.set(place.region, room - 1);
    if (room <= 0) {
      for (const earlier of this.#deferred ?? []) this.#choose(earlier);
      this.#deferred = null;
    }
    if (this.#deferred && place.region !== this.#home) return void this.#deferred.push(place);
    return this.#choose(place);
  }

  #choose(place: ClusterPlace): HubId | undefined {
    const isOpen = ({ hubId }: HubView): boolean => (this.#room.get(hubId) ?? 0) > 0;
    const chosen = (this.#order(place, true).find(isOpen) ?? this.#order(place, false).find(isOpen))?.hubId;
    if (chosen !== undefined) this.#room.set(chosen, (this.#room.get(chosen) ?? 0) - 1);
    return chosen;
  }

  #order(place: ClusterPlace, isInside: boolean): readonly HubView[] {
    const key = `${isInside} ${placeKey(place)}`;
    const known = this.#orders.get(key);
    if (known) return known;
    const hubs = this.#hubs.filter(({ region }) => (region === place.region) === isInside);
    const order = nearestFirst(hubs, place.coordinates);
    this.#orders.set(key, order);
    return order;
  }
}

export function placeKey({
  region,
  coordinates,
}: { readonly [K in keyof ClusterPlace]?: ClusterPlace[K] | undefined }): string {
  return `${coordinates?.latitude} ${coordinates?.longitude} ${region ?? ""}`;
}
