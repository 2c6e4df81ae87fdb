import { expect, test } from "vitest";
import { Applier, answerOf } from "../../apply/sites.test-helper.ts";
import { HubWorld } from "../hub-world.test-helper.ts";
import { Servers, THREE_SERVERS } from "../servers.test-helper.ts";

test("the group of a hub that joined and died is still listed after a week, and after a restart", () => {
  const world = new HubWorld([{ id: "g", region: "east", tier: "global", parent: null }]);
  const hubs = new Applier(world);
  const groups = () => answerOf(hubs.ask("g", { kind: "group-list" })).groups;
  world.run(2_000);
  expect(groups()).toEqual([]);
  world.join({ id: "r", region: "south", tier: "regional", parent: "g" }, "g");
  world.run(5_000);
  world.kill("r");
  world.run(10_000);
  world.stepClock(7 * 86_400_000);
  world.run(10_000);
  expect(groups()).toEqual(["south"]);
  world.restart("g");
  expect(groups()).toEqual(["south"]);
});

test.each(["left", "failed"])("REG-103: a region whose only node has %s outlasts restarts and new disks", (how) => {
  const servers = new Servers(THREE_SERVERS).start("a", "b", "c");
  const groupsAt = (id: string) => answerOf(servers.api.ask(id, { kind: "group-list" })).groups;
  if (how === "left") answerOf(servers.api.ask("c", { kind: "shutdown" }));
  servers.stop("c").cutOff().stop("a", "b").start("b");
  expect(groupsAt("b")).toEqual(["south", "west"]);
  servers.start("a").loseDisks("b").start("b").stop("a", "b").start("b");
  expect(groupsAt("b")).toEqual(["south", "west"]);
  expect(servers.world.hubs.get("b")?.decisions.unknown("mpreg/regions/south")).toBeNull();
});
