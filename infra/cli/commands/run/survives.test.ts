import { expect, test } from "vitest";
import { deployable } from "../../../deploy/deployable.ts";
import { survivesOfFederation } from "./survives.ts";

/** The global hub is in the first region. */
function survives(...hints: string[]) {
  const regions = hints.map((location_hint, i) => ({
    id: `r${i}`,
    coordinates: { latitude: i, longitude: 0 },
    location_hint,
  }));
  const hubs = [
    { id: "top", region: "r0", hub_tier: "global" },
    ...regions.map(({ id }) => ({ id: `hub-${id}`, region: id, hub_tier: "regional", parent_hub: "top" })),
  ];
  return survivesOfFederation(deployable(JSON.stringify({ federation: { name: "f" }, regions, hubs }), "f").federation);
}

test.each([
  [["enam", "wnam", "apac"], []],
  [["enam", "enam", "apac"], ["r0"]],
  [["enam", "apac-ne", "apac-se"], []],
  [["enam", "sam", "apac"], ["r0"]],
  [["afr", "enam", "weur"], ["r2"]],
  [["me", "me", "enam"], ["r0"]],
  [["wnam", "sam", "apac"], []],
])("with the hints %j, writes stop without %j", (hints, atRisk) => {
  expect(survives(...hints).survives?.[0]?.regions_at_risk).toEqual(atRisk);
});

test("a hint at which no objects run causes a warning", () => {
  expect(survives("wnam", "sam", "apac").warnings).toEqual([expect.stringMatching(/r1: .* in sam, .* in enam$/)]);
});

test("a region that repeats a hint causes a warning", () => {
  expect(survives("enam", "weur", "oc", "weur").warnings).toContainEqual(
    expect.stringMatching(/^region r3: r1 has the location_hint weur too.* counts as part of r1/),
  );
});
