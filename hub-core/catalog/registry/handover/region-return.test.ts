import { describe, expect, test } from "vitest";
import { World } from "../federation.test-helper.ts";
import { planet } from "../planet.test-helper.ts";

const REGION = ["r3", "r3-l1", "r3-l2"];
/** Beside r3-l2. */
const coordinates = { latitude: 2, longitude: 60 };

function away(world: World): void {
  for (const id of REGION) world.kill(id);
  world.run(10_000);
}

function back(world: World): void {
  for (const id of REGION) world.start(id);
  world.run(60_000);
}

const clusterSeenBy = (world: World, hub: string) => {
  const { owner, record } = world.registry(hub).catalog.cluster("a") ?? {};
  return { owner, region: record?.region };
};

describe("a cluster that registers while its region is down", () => {
  test.each([
    ["coordinates alone", { coordinates }, "r3-l2"],
    ["a region alone", { region: "r3" }, "r3-l1"],
    ["both", { coordinates, region: "r3" }, "r3-l2"],
  ])("REG-80, REG-81: with %s it belongs to that region, and moves there when the region is back", (_, said, owner) => {
    const world = new World({ hubs: planet(3, 2) });
    world.run(100);
    away(world);
    world.register("r2-l1", "a", said);
    world.run(1_000);
    expect(clusterSeenBy(world, "g")).toEqual({ owner: "r2-l1", region: "r3" });
    back(world);
    for (const hub of ["g", "r1-l1", "r3-l1"]) expect(clusterSeenBy(world, hub)).toEqual({ owner, region: "r3" });
    world.run(120_000);
    expect(clusterSeenBy(world, "g")).toEqual({ owner, region: "r3" });
  });
});

test.each([
  ["for seconds", 0, {}],
  ["for seconds", 0, { coordinates }],
  ["for longer than the catalog remembers hubs", 2 * 3_600_000, {}],
])("REG-80: an adopted cluster that registers again stays in its region, which is away %s", (_, awayMs, said) => {
  const world = new World({ hubs: planet(3, 2) });
  world.run(100);
  world.register("r3-l2", "a", said);
  world.run(1_000);
  away(world);
  world.run(awayMs);
  const { owner: adopter } = clusterSeenBy(world, "g");
  expect(adopter).toMatch(/^r2/);
  world.register(adopter as string, "a", said);
  expect(clusterSeenBy(world, adopter as string).region).toBe("r3");
  back(world);
  expect(clusterSeenBy(world, "g")).toEqual({ owner: "r3-l2", region: "r3" });
});

test("REG-80: a cluster keeps its region beside a nearer hub, until it moves", () => {
  const world = new World({ hubs: planet(3, 2) });
  world.run(100);
  const regionAfter = (said: object) => {
    world.register("r2-l1", "a", said);
    world.run(100);
    return clusterSeenBy(world, "g").region;
  };
  const moved = { ...coordinates, latitude: coordinates.latitude + 0.1 };
  const registrations = [{ coordinates, region: "r2" }, { coordinates }, { coordinates: moved }];
  expect(registrations.map(regionAfter)).toEqual(["r2", "r2", "r3"]);
});

test("REG-81: when the home hub stays away, another hub of the region takes the cluster after a while", () => {
  const world = new World({ hubs: planet(3, 2) });
  world.run(100);
  world.register("r3-l2", "a", { coordinates });
  world.run(1_000);
  away(world);
  for (const id of ["r3", "r3-l1"]) world.start(id);
  world.run(25_000);
  expect(clusterSeenBy(world, "g").owner).toMatch(/^r2/);
  world.run(15_000);
  expect(clusterSeenBy(world, "g").owner).toBe("r3-l1");
  world.start("r3-l2");
  world.run(15_000);
  expect(clusterSeenBy(world, "g").owner).toBe("r3-l2");
});

test("REG-81: clusters beyond the room of the region stay where they are", () => {
  const world = new World({ hubs: planet(2, 1), limits: { maxClusters: 2 } });
  world.run(100);
  for (const id of ["r2", "r2-l1"]) world.kill(id);
  world.run(10_000);
  for (const [id, hub] of ["a", "b", "c", "d", "e"].map((id, i) => [id, ["r1-l1", "r1", "g"][i >> 1] as string])) {
    world.register(hub as string, id as string, { region: "r2" });
  }
  for (const id of ["r2", "r2-l1"]) world.start(id);
  world.run(90_000);
  const owners = [...world.registry("g").catalog.clusters()].map(({ owner }) => owner);
  expect(owners.filter((owner) => owner.startsWith("r2"))).toHaveLength(4);
  expect(owners).toHaveLength(5);
});
