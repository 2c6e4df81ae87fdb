/** Places map labels without overlap. Each takes the first free position among its candidates. */
import type { Point } from "./projection.ts";

export interface WantedLabel {
  readonly key: string;
  readonly kind: "region" | "distance" | "lost";
  readonly text: string;
  /** Candidate positions, best first. */
  readonly places: readonly Point[];
  /** An optional label is left out rather than drawn over a hub or a cluster. No label covers another label. */
  readonly isOptional: boolean;
}

export interface Label extends WantedLabel {
  readonly at: Point;
}

type Box = readonly [left: number, top: number, right: number, bottom: number];

/** Character width in pixels, for the widest font that the page may use. */
const LETTER = { region: 7.6, distance: 6.6, lost: 6.6 } as const;
const LINE = 15;

export function placeLabels(
  wanted: readonly WantedLabel[],
  taken: readonly Box[],
  { width, height }: { width: number; height: number },
) {
  const boxes: Box[] = [];
  const inside = ([x, y]: Point, half: number): Point => [Math.max(half, Math.min(width - half, x)), y];
  return wanted.flatMap((label): Label[] => {
    const { kind, text, places, isOptional } = label;
    const boxAt = ([x, y]: Point): Box => {
      const half = (text.length * LETTER[kind]) / 2 + 2;
      return [x - half, y - LINE / 2, x + half, y + LINE / 2];
    };
    const isInside = ([left, top, right, bottom]: Box): boolean =>
      left >= 0 && top >= 0 && right <= width && bottom <= height;
    const avoids = (others: readonly Box[], at: Point): boolean => !others.some((other) => overlap(boxAt(at), other));
    const possible = places
      .map((at) => (isOptional ? at : inside(at, boxAt([0, 0])[2])))
      .filter((at) => isInside(boxAt(at)) && avoids(boxes, at));
    const at = possible.find((at) => avoids(taken, at)) ?? (isOptional ? undefined : possible[0]);
    if (!at) return [];
    boxes.push(boxAt(at));
    return [{ ...label, at }];
  });
}

function overlap(a: Box, b: Box): boolean {
  return a[0] < b[2] && b[0] < a[2] && a[1] < b[3] && b[1] < a[3];
}
