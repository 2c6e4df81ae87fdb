/** Chooses the map projection, zoomed to fit the given places. */
import { type GeoProjection, geoMercator } from "d3-geo";

export type Place = readonly [longitude: number, latitude: number];
export type Point = readonly [x: number, y: number];

export function placeOf({
  position,
}: {
  readonly position: { latitude: number; longitude: number };
}): [number, number] {
  return [position.longitude, position.latitude];
}

export interface Size {
  readonly width: number;
  readonly height: number;
}

/** Central meridian of the world map. It puts the seam in the Pacific, where the fewest links cross. */
const WORLD_CENTRE = 11;
/** If the places span more longitude than this, the map uses the standard world centre. */
const WIDE_DEGREES = 150;
const MARGIN = 0.07;
/** Top margin in pixels, for the label above the northernmost marker. */
const LEAST_ABOVE = 40;
/** Padding in degrees around each place. */
const AROUND = 5;
/** A single city needs no detail, and the coarse coastlines are recognisable only from afar. */
const BESIDE_ONE_CITY = 25;
/** The area to show when there are no places. */
const INHABITED: readonly Place[] = [
  [-125, 60],
  [150, -45],
];

export function projectionFor(places: readonly Place[], { width, height }: Size): GeoProjection {
  const { centre, span } = spread(places.map(([longitude]) => longitude));
  const projection = geoMercator().rotate([span > WIDE_DEGREES || places.length === 0 ? -WORLD_CENTRE : -centre, 0]);
  const aside = width * MARGIN;
  const above = Math.max(LEAST_ABOVE, height * MARGIN);
  const frame: [[number, number], [number, number]] = [
    [aside, above],
    [width - aside, height - above],
  ];
  const beside = new Set(places.map(String)).size === 1 ? BESIDE_ONE_CITY : AROUND;
  const coordinates = (places.length > 0 ? places : INHABITED).flatMap(([longitude, latitude]) => [
    [longitude - beside, latitude - AROUND / 2],
    [longitude + beside, latitude + AROUND / 2],
  ]);
  return filled(projection.fitExtent(frame, { type: "MultiPoint", coordinates }), height);
}

const NORTH = 82;
const SOUTH = -56;

/** Shifts the map vertically to minimise empty polar space, or centres it if it is shorter than the viewport. */
function filled(projection: GeoProjection, height: number): GeoProjection {
  const [x, y] = projection.translate();
  const centre = -projection.rotate()[0];
  const [top, bottom] = [NORTH, SOUTH].map((latitude) => projection([centre, latitude])?.[1] ?? 0) as [number, number];
  if (bottom - top <= height) return projection.translate([x, y + (height - top - bottom) / 2]);
  return projection.translate([x, y - Math.max(0, top) + Math.max(0, height - bottom)]);
}

/** The smallest longitude range that contains all values. It may cross the date line. */
export function spread(longitudes: readonly number[]): { readonly centre: number; readonly span: number } {
  const sorted = longitudes.toSorted((a, b) => a - b);
  let gap = -1;
  let centre = 0;
  for (const [i, longitude] of sorted.entries()) {
    const next = sorted[i + 1] ?? (sorted[0] ?? 0) + 360;
    if (next - longitude <= gap) continue;
    gap = next - longitude;
    centre = (next + longitude + 360) / 2;
  }
  return { centre: ((centre + 540) % 360) - 180, span: 360 - gap };
}
