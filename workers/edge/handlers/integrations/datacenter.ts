import type { HubView } from "../../../../hub-core/base/machine/catalog-view.ts";
import { greatCircleKm } from "../../../../hub-core/base/network/great-circle.ts";
import type { Coordinates, RegionId } from "../../../../hub-core/base/types.ts";
import type { Call } from "../../filters/edge-env.ts";

/** Consul's API and its DNS names put a client into the same region: the one nearest to its stated place, or this one. */
export function findDatacenter(
  { env }: Pick<Call, "env">,
  place: Coordinates | null,
  hubs: Iterable<Pick<HubView, "region" | "coordinates">>,
): RegionId {
  const [nearest] = place ? nearestFirst([...hubs], place, (hub) => hub.coordinates) : [];
  return nearest?.region ?? env.deployment.region.id;
}

export function nearestFirst<T>(items: readonly T[], from: Coordinates, placeOf: (item: T) => Coordinates): T[] {
  const measured = items.map((item) => ({ item, km: greatCircleKm(from, placeOf(item)) }));
  return measured.sort((a, b) => a.km - b.km).map(({ item }) => item);
}
