import { expect, test } from "vitest";
import { arcBetween, edgesOf } from "./arc.ts";
import { placeLabels } from "./labels.ts";
import { apart } from "./layout.ts";
import { type Place, type Point, projectionFor, spread } from "./projection.ts";

const SIZE = { width: 900, height: 600 };
const DUBLIN: Place = [-6.26, 53.35];
const SINGAPORE: Place = [103.82, 1.35];
const TOKYO: Place = [139.69, 35.68];
const OREGON: Place = [-121.18, 45.6];

const isInside = ([x, y]: Point): boolean => x >= 0 && x <= SIZE.width && y >= 0 && y <= SIZE.height;

test.each<[string, readonly Place[]]>([
  ["the world", [DUBLIN, SINGAPORE, TOKYO, OREGON]],
  ["two continents", [DUBLIN, SINGAPORE]],
  ["one city", [DUBLIN]],
  ["two at one place", [TOKYO, TOKYO]],
])("the map of %s contains every place", (_, places) => {
  const projection = projectionFor(places, SIZE);
  for (const place of places) expect(isInside(projection([...place]) as Point)).toBe(true);
});

test("one city is seen with what is round it, in the middle", () => {
  const projection = projectionFor([DUBLIN], SIZE);
  const [x, y] = projection([...DUBLIN]) as Point;
  expect(Math.hypot(x - 450, y - 300)).toBeLessThan(10);
  expect(isInside(projection([-0.13, 51.5]) as Point)).toBe(true);
});

test("places on both sides of the date line are next to each other", () => {
  expect(spread([175, -175])).toEqual({ centre: -180, span: 10 });
  expect(spread([10, 20, 30])).toEqual({ centre: 20, span: 20 });
});

test("marks of one place stand beside each other, the larger ones nearer to it", () => {
  const marks = [9, 7, 5, 5, 3, 3, 3].map((radius, i) => ({ id: String(i), home: [100, 100] as const, radius }));
  const placed = apart(marks);
  for (const a of marks) {
    for (const b of marks) {
      const [ax, ay] = placed.get(a.id) as Point;
      const [bx, by] = placed.get(b.id) as Point;
      if (a !== b) expect(Math.hypot(ax - bx, ay - by)).toBeGreaterThanOrEqual(a.radius + b.radius);
    }
  }
  const away = (id: string): number =>
    Math.hypot(...((placed.get(id) as Point).map((at) => at - 100) as [number, number]));
  expect(away("0")).toBeLessThan(away("6"));
});

test("over the Pacific a line leaves the picture at one side and comes back at the other", () => {
  const projection = projectionFor([DUBLIN, SINGAPORE, TOKYO, OREGON], SIZE);
  const end = (place: Place) => ({ place, at: projection([...place]) as Point });
  const [left, right] = edgesOf(projection);
  expect(arcBetween(projection, end(OREGON), end(TOKYO)).path.match(/M/g)).toHaveLength(2);
  expect(arcBetween(projection, end(OREGON), end(TOKYO)).pointAt(1)[0]).toBeLessThan(left);
  const direct = arcBetween(projection, end(DUBLIN), end(TOKYO));
  expect(direct.path.match(/M/g)).toHaveLength(1);
  expect(direct.pointAt(1)[0]).toBeLessThan(right);
});

test("labels take the first free position, and optional ones are dropped if there is none", () => {
  const label = (key: string, isOptional: boolean, ...places: Point[]) => ({
    key,
    kind: "region" as const,
    text: "eu-west",
    places,
    isOptional,
  });
  const placed = placeLabels(
    [label("a", false, [100, 100]), label("b", false, [110, 100], [110, 130]), label("c", true, [100, 101])],
    [],
    SIZE,
  );
  expect(placed.map(({ key, at }) => [key, ...at])).toEqual([
    ["a", 100, 100],
    ["b", 110, 130],
  ]);
});

test("where space is short, a region's label may cover a hub but never another label", () => {
  const places: Point[] = [
    [100, 100],
    [100, 130],
  ];
  const wanted = ["a", "b", "c"].map((key) => ({ key, kind: "region" as const, text: key, places, isOptional: false }));
  expect(placeLabels(wanted, [[0, 0, 200, 200]], SIZE).map(({ at }) => at)).toEqual(places);
});
