/** The cities, airports and cloud regions of the world. */
import { findPlace, suggestPlace } from "../../../hub-core/base/config/index.ts";
import type { FoundPlace } from "./place.ts";

/** Cache size. A lookup costs more than a routing decision, and most clients of an edge use few places. */
const MOST_KEPT = 500;
const LONGEST_KEPT = 128;
const kept = new Map<string, FoundPlace>();

export function findWorldPlace(query: string): FoundPlace {
  const known = kept.get(query);
  if (known) return known;
  const found = lookUp(query);
  if (found.ok && query.length <= LONGEST_KEPT) {
    if (kept.size >= MOST_KEPT) kept.clear();
    kept.set(query, found);
  }
  return found;
}

function lookUp(query: string): FoundPlace {
  const place = findPlace(query);
  if (place) return { ok: true, ...place };
  return {
    ok: false,
    // Computed lazily, because the fuzzy search is expensive.
    get suggestions() {
      const suggestion = suggestPlace(query);
      return suggestion === undefined ? [] : [suggestion];
    },
  };
}
