import { expect, test } from "vitest";
import { parsePlace } from "./place.ts";

test("a client's place is coordinates or a name", () => {
  expect(parsePlace("-1.3, 36.8")).toEqual({ from: null, lat: "-1.3", lon: "36.8" });
  expect(parsePlace(" Nairobi ")).toEqual({ from: "Nairobi", lat: null, lon: null });
  expect(parsePlace("")).toEqual({ from: null, lat: null, lon: null });
});
