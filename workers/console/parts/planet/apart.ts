/** Spreads overlapping map markers apart. Hubs in one data centre share the same coordinates. */
import type { Point } from "./projection.ts";

export interface Placed {
  readonly id: string;
  readonly home: Point;
  readonly radius: number;
}

const GAP = 2;
/** Parameters of the spiral search for free space: the step in pixels, and the golden angle. */
const STEP = 2.5;
const TURN = 2.399963;
const MOST_STEPS = 2_000;

/** Places the largest markers first, and each smaller one at the nearest free position. */
export function apart(marks: readonly Placed[]): Map<string, Point> {
  const placed: { readonly at: Point; readonly radius: number }[] = [];
  const points = new Map<string, Point>();
  for (const { id, home, radius } of marks.toSorted((a, b) => b.radius - a.radius)) {
    const isFree = ([x, y]: Point): boolean =>
      placed.every((other) => Math.hypot(x - other.at[0], y - other.at[1]) >= radius + other.radius + GAP);
    let at = home;
    for (let step = 1; step < MOST_STEPS && !isFree(at); step++) {
      const away = STEP * Math.sqrt(step);
      at = [home[0] + away * Math.cos(step * TURN), home[1] + away * Math.sin(step * TURN)];
    }
    placed.push({ at, radius });
    points.set(id, at);
  }
  return points;
}
