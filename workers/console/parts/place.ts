/** Parses input such as `-1.3, 36.8` as coordinates, and anything else as a place name. */
export function parsePlace(text: string): Record<"from" | "lat" | "lon", string | null> {
  const [, lat, lon] = /^\s*(-?\d+(?:\.\d+)?)\s*,\s*(-?\d+(?:\.\d+)?)\s*$/.exec(text) ?? [];
  return lat && lon ? { from: null, lat, lon } : { from: text.trim() || null, lat: null, lon: null };
}
