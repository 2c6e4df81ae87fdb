import { expect, test } from "vitest";
import { inMillionths } from "../../base/voting/required-votes.ts";
import type { Hub } from "../../hub/hub.ts";
import { HubWorld, type WorldHub } from "../../hub/hub-world.test-helper.ts";
import { consensusOf } from "../../hub/reports/status.ts";
import { type GroupSurvives, survives } from "./survives.ts";

const REGIONS = ["a", "b", "c", "d"];
const PLANET: readonly WorldHub[] = [
  { id: "g", region: "a", tier: "global", parent: null },
  ...REGIONS.map((region): WorldHub => ({ id: `r-${region}`, region, tier: "regional", parent: "g" })),
];

function toldBy(world: HubWorld, hub: string, group: string): GroupSurvives {
  const found = (world.hubs.get(hub) as Hub).groups.find(({ id }) => id === group);
  if (!found) throw new Error(`${hub} is not in ${group}`);
  return survives(found, inMillionths(0.6));
}

test("CONFIG-22: a hub reports its groups' fault tolerance, taking failed voters into account", () => {
  const world = new HubWorld(PLANET);
  world.run(5_000);
  const voters = ["g", "r-b", "r-c", "r-d", "r-a"];
  const whole = { group: "global", voters, required_votes: 3, votes: 5, may_lose: 2, regions_at_risk: [] };
  for (const { id } of PLANET) expect(toldBy(world, id, "global")).toEqual(whole);
  expect(toldBy(world, "r-b", "b")).toMatchObject({ voters: ["r-b"], may_lose: 0, regions_at_risk: null });
  world.island = new Set(["r-d"]);
  world.run(60_000);
  // Its vote is still counted among those that there are; of the four that are up, region a has two.
  expect(toldBy(world, "g", "global")).toEqual({ ...whole, votes: 4, may_lose: 1, regions_at_risk: ["a"] });
});

test("CONFIG-22: fault tolerance uses the group's actual voters", () => {
  const world = new HubWorld(PLANET);
  world.run(5_000);
  const group = (world.hubs.get("g") as Hub).groups.find(({ id }) => id === "global");
  if (!group) throw new Error("the global hub is in its own group");
  const told = survives(group, inMillionths(0.6), ["g", "r-a", "gone-since"]);
  expect(told).toMatchObject({ required_votes: 2, votes: 2, may_lose: 0, regions_at_risk: ["a"] });
});

/** Region a is in `enam`, where Cloudflare also runs the hubs of region b. */
function withColocatedRegions(...others: string[]): GroupSurvives | undefined {
  const world = new HubWorld([
    { id: "g", region: "a", tier: "global", parent: null, locationHint: "enam" },
    { id: "r-b", region: "b", tier: "regional", parent: "g", locationHint: "sam" },
    ...["a", ...others].map((region): WorldHub => ({ id: `r-${region}`, region, tier: "regional", parent: "g" })),
  ]);
  world.run(5_000);
  return consensusOf(world.hubs.get("g") as Hub, world.now).global?.survives;
}

test("CONFIG-22: a hub reports regions that run in one place if the quorum needs that place", () => {
  expect(withColocatedRegions("c")).toMatchObject({ regions_at_risk: [], colocated_at_risk: [["a", "b"]] });
});

test("RAFT-41: a region that runs in the place of a voter leaves its vote to a region elsewhere", () => {
  const report = withColocatedRegions("c", "d", "e", "f", "h", "i");
  expect(report?.voters).toEqual(["g", "r-c", "r-d", "r-e", "r-f", "r-h", "r-i"]);
  expect(report).not.toHaveProperty("colocated_at_risk");
});
