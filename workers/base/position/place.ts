/** Resolves place names to coordinates. */
import type { Federation } from "../../../hub-core/base/config/index.ts";
import type { Coordinates } from "../../../hub-core/base/types.ts";

export type FoundPlace =
  | {
      readonly ok: true;
      readonly name: string;
      readonly coordinates: Coordinates;
      /** Display name with the country, as shown in responses. */
      readonly label: string;
      /** Labels of other places that the query could mean. */
      readonly others: readonly string[];
    }
  | { readonly ok: false; readonly suggestions: readonly string[] };

export type PlaceFinder = (query: string) => FoundPlace;

/** Resolves the federation's hub and region ids first, and other names through `world`. */
export function withFederation(federation: Pick<Federation, "hubs" | "regions">, world: PlaceFinder): PlaceFinder {
  return (query) => {
    const wanted = query.trim().toLowerCase();
    const own = [...federation.hubs, ...federation.regions].find(({ id }) => id.toLowerCase() === wanted);
    return own ? { ok: true, name: own.id, label: own.id, others: [], coordinates: own.coordinates } : world(query);
  };
}
