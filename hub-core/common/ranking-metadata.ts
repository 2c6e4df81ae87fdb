import type { Json } from "./types.ts";

/**
 * Extracts the part of a cluster's metadata that affects routing scores. Every hub and edge needs it to compute the
 * same scores.
 */
export function rankingMetadata(metadata: Json): Json {
  if (metadata === null || typeof metadata !== "object" || Array.isArray(metadata)) return null;
  const routing = (metadata as Readonly<Record<string, Json>>).routing;
  return routing === undefined ? null : { routing };
}
