/** Chooses the owners of many clusters as registrations would. Hubs are sorted only once for each place. */
import type { HubView } from "../../../base/machine/catalog-view.ts";
import type { HubId } from "../../../base/types.ts";
import type { ClusterPlace } from "./cluster-place.ts";
import { nearestFirst } from "./placement.ts";

export class PlacementRound {
  readonly #hubs: readonly HubView[];
  /** How many more clusters each hub can take. */
  readonly #room: Map<HubId, number>;
  readonly #orders = new Map<string, readonly HubView[]>();

  constructor(hubs: readonly HubView[], roomAt: (hub: HubView) => number) {
    this.#hubs = hubs;
    this.#room = new Map(hubs.map((hub) => [hub.hubId, roomAt(hub)]));
  }

  /** Returns the nearest hub with room, preferably in the cluster's region. */
  take(place: ClusterPlace): HubId | undefined {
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
