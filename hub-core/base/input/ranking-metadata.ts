import type { Json } from "../types.ts";

/** Highest `priority` value, which allows three levels of backup clusters. */
export const LAST_TIER = 3;

/**
 * Extracts the part of a cluster's metadata that affects routing scores. Every hub and edge needs it to compute the
 * same scores.
 */
export function rankingMetadata(metadata: Json): Json {
  if (metadata === null || typeof metadata !== "object" || Array.isArray(metadata)) return null;
  const routing = (metadata as Readonly<Record<string, Json>>).routing;
  return routing === undefined ? null : { routing };
}
