/** Chooses the owners of many clusters as registrations would. Hubs are sorted only once for each place. */
import type { HubView } from "../../../base/machine/catalog-view.ts";
import type { HubId } from "../../../base/types.ts";
import type { ClusterPlace } from "./cluster-place.ts";
import { nearestFirst } from "./placement.ts";

/** `claimed` counts the clusters that this round has already given to the hub. */
type HasRoom = (hub: HubView, claimed: number) => boolean;

export class PlacementRound {
  readonly #hubs: readonly HubView[];
  readonly #hasRoom: HasRoom;
  readonly #claimed = new Map<HubId, number>();
  readonly #orders = new Map<string, readonly HubView[]>();

  constructor(hubs: readonly HubView[], hasRoom: HasRoom) {
    this.#hubs = hubs;
    this.#hasRoom = hasRoom;
  }

  /** Returns the nearest hub with room, preferably in the cluster's region. */
  take(place: ClusterPlace): HubId | undefined {
    const isOpen = (hub: HubView): boolean => this.#hasRoom(hub, this.#claimed.get(hub.hubId) ?? 0);
    const chosen = (this.#order(place, true).find(isOpen) ?? this.#order(place, false).find(isOpen))?.hubId;
    if (chosen !== undefined) this.#claimed.set(chosen, (this.#claimed.get(chosen) ?? 0) + 1);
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
