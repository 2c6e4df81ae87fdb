import { expect, test } from "vitest";
import { writtenCoordinates } from "./written-coordinates.ts";

test.each([
  "40.7,-74.0",
  "40.7 -74.0",
  "40.7; -74",
  "+40.7, −74",
  "40.7° N, 74.0° W",
  "40.7N 74W",
  "N 40.7 W 74",
  "74° W, 40.7° N",
  "40°42'00\"N 74°0'0\"W",
  "40° 42′ N, 74° 0′ W",
  "geo:40.7,-74",
  "40,7 -74,0",
  "40,7; -74,0",
  "40,70, -74,00",
  "N 40,7 W 74,0",
  "(40.7, -74.0)",
  "40.7º N, 74º W",
  "40.7, –74",
])("%s is a position", (text) => {
  const found = writtenCoordinates(text);
  expect(found?.latitude).toBeCloseTo(40.7, 6);
  expect(found?.longitude).toBeCloseTo(-74, 6);
});

test.each(["", "40.7", "91,0", "0,181", "40.7,-74,3", "40 N, 50 N", "a,b", "10,20,30", "10,20 30", "1e1,2"])(
  "%j is no position",
  (text) => {
    expect(writtenCoordinates(text)).toBeUndefined();
  },
);
