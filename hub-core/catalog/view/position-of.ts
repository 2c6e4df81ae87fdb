/** Where hubs and clusters are. */
import type { CatalogView, HubView } from "../../base/machine/catalog-view.ts";
import type { Coordinates } from "../../base/types.ts";

/** Returns the declared coordinates of the hub or cluster with this id. */
export function positionOf(id: string, view: CatalogView): Coordinates | null {
  return view.hub(id)?.coordinates ?? view.cluster(id)?.record.coordinates ?? null;
}

/** Returns the position from which a hub's measurements start. Cloudflare may run a hub far from its declared place. */
export function measuringPlace({ record, coordinates }: Pick<HubView, "record" | "coordinates">): Coordinates {
  return record?.dataCentre?.coordinates ?? record?.coordinates ?? coordinates;
}
