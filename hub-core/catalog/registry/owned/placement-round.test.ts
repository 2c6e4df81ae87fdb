import { expect, test } from "vitest";
import type { HubView } from "../../../base/machine/catalog-view.ts";
import { hub } from "../planet.test-helper.ts";
import { PlacementRound } from "./placement-round.ts";

const view = (id: string, region: string, latitude: number): HubView => {
  return { ...hub(id, "local", region, "p", latitude), state: "alive", incarnation: 1, record: null };
};
const HUBS = [view("a", "a", 0), view("b1", "b", 10), view("b2", "b", 40), view("c", "c", 20)];
const at = (region: string, latitude: number) => ({ region, coordinates: { latitude, longitude: 0 } });

test("SITE-7: a round does not look for the owners of clusters that fit into other regions", () => {
  const round = new PlacementRound(HUBS, "c", () => 1);
  expect([at("b", 10), at("a", 0), at("c", 0)].map((place) => round.take(place))).toEqual([undefined, undefined, "c"]);
});

test("SITE-7: every region chooses the same owner for a cluster that does not fit into its own", () => {
  for (const home of ["a", "b", "c"]) {
    const round = new PlacementRound(HUBS, home, () => 1);
    const owners = [at("b", 10), at("a", 0), at("a", 0), at("a", 0), at("a", 0)].map((place) => round.take(place));
    expect(owners.slice(2)).toEqual(["c", "b2", undefined]);
  }
});
