/** Curved lines between map markers. A line wraps around the map's edge if that is shorter. */
import type { GeoProjection } from "d3-geo";
import type { Place, Point } from "./projection.ts";

/** A geographic position and its marker's pixel position. */
export interface End {
  readonly place: Place;
  readonly at: Point;
}

export interface Arc {
  /** SVG path data. */
  readonly path: string;
  pointAt(part: number): Point;
}

const BOW = 0.18;
/** Lines wrap only beyond this longitude span. It exceeds 180°, because unbroken lines are easier to follow. */
const DIRECT_DEGREES = 200;

export function arcBetween(projection: GeoProjection, from: End, to: End): Arc {
  const around = wayAround(projection, from.place, to.place);
  const shifted = ([x, y]: Point, by: number): Point => [x + by, y];
  const there = curve(from.at, shifted(to.at, around));
  if (around === 0) return there;
  const back = curve(shifted(from.at, -around), to.at);
  return { path: there.path + back.path, pointAt: there.pointAt };
}

/** The horizontal pixel offset of the target when the line wraps around the map. 0 for a direct line. */
function wayAround(projection: GeoProjection, from: Place, to: Place): number {
  const centre = -projection.rotate()[0];
  const seen = (longitude: number): number => ((longitude - centre + 540) % 360) - 180;
  const turn = seen(to[0]) - seen(from[0]);
  if (Math.abs(turn) <= DIRECT_DEGREES) return 0;
  const [left, right] = edgesOf(projection);
  return -Math.sign(turn) * (right - left);
}

/** The x coordinates of the world's left and right edges, which are vertical in the Mercator projection. */
export function edgesOf(projection: GeoProjection): [left: number, right: number] {
  const centre = -projection.rotate()[0];
  const edge = (side: number): number => projection([centre + side * 179.99, 0])?.[0] ?? 0;
  return [edge(-1), edge(1)];
}

/** A quadratic curve that bows northwards, like great circles in the northern hemisphere. */
function curve(from: Point, to: Point): Arc {
  const [x1, y1] = from;
  const [x2, y2] = to;
  const middle: Point = [(x1 + x2) / 2, (y1 + y2) / 2 - Math.abs(x2 - x1) * BOW];
  const along = (a: number, b: number, c: number, t: number): number =>
    (1 - t) ** 2 * a + 2 * t * (1 - t) * b + t ** 2 * c;
  const said = ([x, y]: Point): string => `${x.toFixed(1)} ${y.toFixed(1)}`;
  return {
    path: `M${said(from)}Q${said(middle)} ${said(to)}`,
    pointAt: (part) => [along(x1, middle[0], x2, part), along(y1, middle[1], y2, part)],
  };
}
