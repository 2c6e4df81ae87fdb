/** Returns the coordinates of the hub or cluster with this id. */
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import type { Coordinates } from "../../base/types.ts";

export function positionOf(id: string, view: CatalogView): Coordinates | null {
  return view.hub(id)?.coordinates ?? view.cluster(id)?.record.coordinates ?? null;
}
