import { expect, test } from "vitest";
import { Servers, THREE_SERVERS } from "./servers.test-helper.ts";

const LOCALS = ["b1", "b2"].map((id) => ({ id, region: "west", tier: "local", parent: "b" }) as const);
const started = () => new Servers([...THREE_SERVERS, ...LOCALS]).start("a", "b", "c", "b1", "b2");

test.each(["stop", "signal"] as const)("COORD-15: after a %s, a region finds the others without its parent", (how) => {
  const servers = started();
  if (how === "stop") servers.stop("b1", "b2", "b", "a", "c");
  else for (const id of ["b", "a", "c", "b1", "b2"]) servers.signal(id).meet(3_000);
  servers.start("a", "c", "b1", "b2");
  const seen = (at: string, id: string) => servers.world.hubs.get(at)?.registry.catalog.hub(id)?.state;
  expect([seen("c", "b1"), seen("c", "b2"), seen("b1", "c"), seen("b2", "a")]).toEqual(Array(4).fill("alive"));
});

test("COORD-15: a local node forgets a hub that was shut down", () => {
  const { world } = started().shutDown("c").meet(3_000).stop("b1").boot("b1");
  expect(world.hubs.get("b1")?.directory.all()).toMatchObject(["a", "b", "b2"].map((hubId) => ({ hubId })));
});

test("COORD-15: a region finds the others after a restart, although its parent has given up its vote", () => {
  const { world } = started().shutDown("b").meet(3_000).stop("b1", "b2", "a", "c").start("a", "c", "b1", "b2");
  expect(world.hubs.get("c")?.registry.catalog.hub("b1")?.state).toBe("alive");
});
