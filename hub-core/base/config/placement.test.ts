import { expect, test } from "vitest";
import type { FederationRegion } from "./federation-file.ts";
import { missingHintWarnings } from "./placement.ts";

function region(
  id: string,
  latitude: number,
  longitude: number,
  more: Partial<FederationRegion> = {},
): FederationRegion {
  return { id, coordinates: { latitude, longitude }, locationHint: null, jurisdiction: null, url: null, ...more };
}

const HINTED = region("hinted", 39, -77, { locationHint: "enam" });

test("each region without a location hint is named with the nearest hint", () => {
  const regions = [HINTED, region("oregon", 46, -121), region("dublin", 53, -6), region("seoul", 38, 127)];
  expect(missingHintWarnings(regions)).toEqual([
    expect.stringContaining("location_hint to wnam for oregon, weur for dublin, apac-ne for seoul."),
  ]);
});

test("a suggested hint lies within the region's jurisdiction", () => {
  expect(missingHintWarnings([HINTED, region("cyprus", 35, 33, { jurisdiction: "eu" })])[0]).toContain(
    "eeur for cyprus",
  );
});

test("a single region, or regions that all have a hint, cause no warning", () => {
  expect(missingHintWarnings([region("dublin", 53, -6)])).toEqual([]);
  expect(missingHintWarnings([HINTED, { ...HINTED, id: "other" }])).toEqual([]);
});
