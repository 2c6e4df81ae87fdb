/** Loads the outlines of the continents from a static file, once. */
import { signal } from "@preact/signals";
import type { GeoPermissibleObjects } from "d3-geo";
import { feature } from "topojson-client";
import type { GeometryCollection, Topology } from "topojson-specification";
import file from "world-atlas/land-110m.json?url";

export const land = signal<GeoPermissibleObjects | null>(null);
/** Omit Antarctica, which would fill much of the map and has no data centres. */
const isInhabited = ([, latitude = 0]: readonly number[]): boolean => latitude > -60;
let isAsked = false;

export async function loadLand(): Promise<void> {
  if (isAsked) return;
  isAsked = true;
  const response = await fetch(file).catch(() => null);
  // The map is usable without continents. The next view with a map tries again.
  if (!response?.ok) {
    isAsked = false;
    return;
  }
  const atlas = (await response.json()) as Topology<{ land: GeometryCollection }>;
  const [continents] = feature(atlas, atlas.objects.land).features;
  if (continents?.geometry.type !== "MultiPolygon") throw new Error("the atlas has no continents");
  const { coordinates } = continents.geometry;
  land.value = { type: "MultiPolygon", coordinates: coordinates.filter(([shore = []]) => shore.some(isInhabited)) };
}
