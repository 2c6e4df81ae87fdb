import { expect, test } from "vitest";
import { realHubs } from "./hub-kind.ts";
import type { Receipt } from "./lost-disks.ts";
import type { SimHub } from "./sim-hub.ts";
import { federation } from "./topology.ts";
import { World } from "./world.ts";

/** A local hub registers two clusters and drains one, so that its parent stores a spare. Cut off, it registers a third. */
function setUp() {
  const world = new World({ seed: 1, topology: federation(4, "responsive", 1), kind: realHubs });
  const [owner, sibling] = world.hubs.filter(({ identity }) => identity.tier === "local") as [SimHub, SimHub];
  for (const hub of world.hubs) world.start(hub);
  world.run(4_000);
  const receipts = new Map<string, Receipt>();
  const register = (clusterId: string): void => {
    const cluster = { clusterId, endpoints: [], services: [] };
    world.ask(owner, { kind: "cluster-register", cluster, assigned: true }, ({ ok }) => expect(ok).toBe(true));
    receipts.set(clusterId, world.lostDisks.track(owner.id, clusterId, "claim"));
  };
  register("in-memory");
  register("stored");
  world.ask(owner, { kind: "cluster-drain", clusterId: "stored" }, ({ ok }) => expect(ok).toBe(true));
  receipts.set("drain", world.lostDisks.track(owner.id, "stored", "drain"));
  world.run(1_000);
  for (const hub of world.hubs) world.network.paths.cut(owner, hub);
  register("unsent");
  const erase = (hub: SimHub): void => {
    world.kill(hub, "process");
    world.lostDisks.erase(hub);
  };
  const listExcused = (): string[] => [...receipts].flatMap(([name, { mayBeLost }]) => (mayBeLost ? name : []));
  return { world, owner, sibling, erase, listExcused };
}

test("a lost disk excuses only the decisions that it had, and that the other hubs cannot return", () => {
  const { world, owner, sibling, erase, listExcused } = setUp();
  erase(sibling);
  expect(listExcused()).toEqual([]);
  erase(owner);
  world.start(owner);
  expect(listExcused()).toEqual(["unsent"]);
  world.start(sibling);
  expect(listExcused()).toEqual(["in-memory", "unsent"]);
});
