import { expect, test } from "vitest";
import { EMPTY, HubWorld, type WorldHub } from "./hub-world.test-helper.ts";
import type { Question } from "./requests/requests.ts";
import { Servers, THREE_SERVERS } from "./servers.test-helper.ts";

const PLANET: readonly WorldHub[] = [
  { id: "g", region: "east", tier: "global", parent: null },
  ...["east", "west", "south", "north"].flatMap((region): WorldHub[] => [
    { id: `r-${region}`, region, tier: "regional", parent: "g" },
    { id: `l-${region}`, region, tier: "local", parent: `r-${region}` },
  ]),
];
const SOUTH = ["r-south", "l-south"];
const removalOf = (region: string): Question => ({
  kind: "proposal-create",
  proposalKind: "ballot",
  key: `mpreg/regions/${region}`,
  value: { state: "removed", force: true },
});

/** The distinct codes with which the running hubs answer. */
function codesIn(world: HubWorld, question: Question = { kind: "service-get", name: "web" }): string[] {
  const ids = [...world.hubs.keys()];
  for (const id of ids) world.ask(id, id, question);
  world.run(10);
  return [...new Set(ids.map((id) => (world.replies.get(id) as { problem: { code: string } }).problem.code))];
}

function restartAll(world: HubWorld): void {
  const ids = [...world.hubs.keys()];
  for (const id of ids) world.kill(id);
  for (const id of ids) world.restart(id);
  world.run(45_000);
}

test.each<[string, string[], number, Question]>([
  ["a region", SOUTH, 0, removalOf("south")],
  ["a region that failed earlier", SOUTH, 90_000, removalOf("south")],
  ["the global hub's region", ["g", "r-east", "l-east"], 0, removalOf("east")],
  ["the global hub's region that failed earlier", ["g", "r-east", "l-east"], 90_000, removalOf("east")],
  ["a local hub", ["l-south"], 0, { kind: "hub-remove", hubId: "l-south" }],
])(
  "ROUTE-95: the records of %s are missing at every hub until its removal",
  (_, lost, earlierMs, removal) => {
    const world = new HubWorld(PLANET);
    world.run(10_000);
    for (const id of lost) world.kill(id);
    world.run(earlierMs);
    expect(codesIn(world)).toEqual(["service_unknown"]);
    restartAll(world);
    expect(codesIn(world)).toEqual(["records_missing"]);
    world.ask("r-west", "removal", removal);
    world.run(10_000);
    expect(codesIn(world)).toEqual(["service_unknown"]);
    restartAll(world);
    expect(codesIn(world)).toEqual(["service_unknown"]);
  },
  60_000,
);

test("ROUTE-95: a hub's health names the missing hubs", () => {
  const world = new HubWorld(PLANET);
  const health = (): unknown => {
    world.ask("r-west", "health", { kind: "health" });
    world.run(10);
    return world.replies.get("health");
  };
  world.run(10_000);
  expect(health()).not.toHaveProperty("value.missing_hubs");
  world.kill("l-south");
  restartAll(world);
  expect(health()).toMatchObject({ value: { synced: true, missing_hubs: ["l-south"] } });
});

test("ROUTE-95: a region that was never deployed is not missing", () => {
  const world = new HubWorld(PLANET);
  for (const id of SOUTH) world.kill(id);
  world.run(40_000);
  restartAll(world);
  expect(codesIn(world)).toEqual(["service_unknown"]);
});

test("ROUTE-95: a hub with a new disk learns from the others what is missing", () => {
  const world = new HubWorld(PLANET);
  world.run(10_000);
  for (const id of SOUTH) world.kill(id);
  restartAll(world);
  world.kill("l-west");
  world.island = new Set(["l-west"]);
  world.boot("l-west", EMPTY, 99);
  world.run(40_000);
  expect(world.hubs.get("l-west")?.missingHubs.all).toEqual([]);
  world.island = new Set();
  world.run(40_000);
  expect(codesIn(world)).toEqual(["records_missing"]);
});

test("ROUTE-95: nodes miss a server's clusters, but have spares of its eventual keys", () => {
  const servers = new Servers(THREE_SERVERS).start("a", "b", "c").stop("a", "b", "c").start("a", "b").meet(20_000);
  expect(codesIn(servers.world)).toEqual(["records_missing"]);
  expect(codesIn(servers.world, { kind: "state-eventual-get", key: "k" })).toEqual(["key_unknown"]);
  servers.api.ask("a", { kind: "hub-remove", hubId: "c" });
  expect(codesIn(servers.meet(2_000).world)).toEqual(["service_unknown"]);
});

test("ROUTE-95: the deletion of a missing hub's key is refused, and its retry works once that hub is back", () => {
  const world = new HubWorld(PLANET);
  world.run(10_000);
  world.ask("l-south", "put", { kind: "state-eventual-put", key: "k", op: { type: "lww", op: "set", value: 1 } });
  world.run(5_000);
  for (const id of SOUTH) world.kill(id);
  restartAll(world);
  const deletion: Question = { kind: "state-eventual-delete", key: "k", idempotencyKey: "once" };
  expect(codesIn(world, deletion)).toEqual(["records_missing"]);
  expect(codesIn(world, { kind: "state-eventual-delete", key: "k" })).toEqual(["key_unknown"]);
  world.kill("l-west");
  world.restart("l-west");
  expect(codesIn(world, deletion)).toContain("hub_starting");
  for (const id of SOUTH) world.restart(id);
  world.run(45_000);
  world.ask("l-west", "retry", deletion);
  world.run(10_000);
  expect(world.replies.get("retry")).toMatchObject({ ok: true });
  expect(codesIn(world, { kind: "state-eventual-get", key: "k" })).toEqual(["key_unknown"]);
});
