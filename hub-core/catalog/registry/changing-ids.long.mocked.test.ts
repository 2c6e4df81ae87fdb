import { expect, test, vi } from "vitest";
import type { WorldOptions } from "./federation.test-helper.ts";
import { MANY_UNCONFIRMED, MAX_UNCONFIRMED } from "./limits.ts";
import { planet } from "./planet.test-helper.ts";
import { federation } from "./requests/requests.test-helper.ts";

vi.mock("./limits.ts", async (original) => ({
  ...(await original<object>()),
  ...{ MANY_UNCONFIRMED: 10, MAX_UNCONFIRMED: 200, MAX_CONFIRMED: 3 },
}));

const WEEK = 7 * 86_400_000;
const WEST = ["g", "r1", "r1-l1"];
const EAST = ["r2", "r2-l1"];

function fleet(options: Partial<WorldOptions> = {}) {
  const { world, ask, register } = federation({ hubs: planet(2, 1), onCloudflare: true, ...options });
  const add = (hub: string, id: string, more = {}) => register(hub, id, more, { assigned: true });
  const decide = (hub: string, kind: "cluster-remove" | "cluster-drain", clusterId: string) =>
    ask(hub, { kind, clusterId, withoutOwner: true }).ok;
  const remove = (hub: string, id: string) => decide(hub, "cluster-remove", id);
  let used = 0;
  /** Each round registers and removes new ids at each hub. */
  const deploy = (hubs: string[], rounds: number): void => {
    for (let round = 0; round < rounds; round++) {
      for (const hub of hubs)
        for (let i = 0; i < MANY_UNCONFIRMED; i++)
          expect([add(hub, `job-${++used}`).ok, remove(hub, `job-${used}`)]).toEqual([true, true]);
      world.run(30_000);
    }
  };
  const running = () => [...world.nodes.values()].filter(({ up }) => up);
  const catalogs = (): string[] => {
    const lists = running().map(({ registry }) =>
      [...registry.catalog.clusters()].map(({ record }) => record.clusterId + (record.draining ? " drained" : "")),
    );
    return [...new Set(lists.map((ids) => ids.sort().join()))];
  };
  const restart = (hubs: string[]): void => {
    for (const hub of hubs) world.kill(hub);
    for (const hub of hubs) world.start(hub);
    world.run(5_000);
  };
  const sizes = (): number[] => {
    world.run(90_000);
    return running().flatMap(({ registry, stored }) => [registry.status().limits.records.used, stored.size]);
  };
  const waiting = (): number => world.registry("g").status().limits.unconfirmed_removals.used;
  return { world, waiting, ask, add, decide, remove, deploy, catalogs, restart, sizes };
}

test.each(["failed", "left"] as const)(
  "REG-102: records and rows stay flat while a region has %s, also across restarts",
  (how) => {
    const { world, add, remove, deploy, catalogs, restart, sizes } = fleet();
    for (const id of ["kept", "removed"]) add("r2-l1", id);
    world.run(1_000);
    for (const hub of EAST) world.kill(hub, "kept", how);
    world.run(30_000);
    expect(remove("r1", "removed")).toBe(true);
    deploy(["r1-l1"], 1);
    const day = (number: number): number[] => {
      add("r1-l1", `web-${number}`);
      restart(WEST);
      deploy(["r1-l1"], 4);
      remove("g", `web-${number}`);
      return sizes();
    };
    const [, , third, , fifth] = [1, 2, 3, 4, 5].map(day);
    expect(fifth).toEqual(third);
    world.leap(WEEK);
    deploy(["r1-l1"], 2);
    for (const hub of EAST) world.start(hub);
    world.run(10_000);
    expect(catalogs()).toEqual(["kept"]);
  },
);

test("REG-102: both sides of a partition deploy for a week, and all their decisions hold", () => {
  const { world, add, decide, remove, deploy, catalogs } = fleet();
  for (const id of ["a", "b", "c", "reused"]) add("r1-l1", id);
  world.run(1_000);
  world.cut(EAST);
  world.run(30_000);
  deploy(["r1-l1", "r2-l1"], 3);
  const acknowledged = [
    ...[remove("r1-l1", "a"), remove("r2", "b"), decide("r2", "cluster-drain", "c"), add("r2-l1", "unseen").ok],
    ...[remove("r1-l1", "reused"), add("r1-l1", "reused", { namespace: "other" }).ok, remove("r1-l1", "reused")],
  ];
  expect(acknowledged).not.toContain(false);
  deploy(["r1-l1", "r2-l1"], 3);
  world.leap(WEEK);
  deploy(["r1-l1", "r2-l1"], 3);
  world.heal(EAST);
  world.run(20_000);
  expect(catalogs()).toEqual(["c drained,unseen"]);
});

test.each([
  [0, ""],
  [5, "twice"],
])(
  "REG-102: a registration that the other side never had wins only over a forgotten removal (%i rounds)",
  (rounds, left) => {
    const { world, add, remove, deploy, catalogs } = fleet();
    world.cut(EAST);
    add("r2-l1", "twice");
    world.run(30_000);
    deploy(["r1-l1"], rounds);
    add("r1-l1", "twice");
    remove("r1-l1", "twice");
    world.run(120_000);
    world.heal(EAST);
    world.run(20_000);
    expect(catalogs()).toEqual([left]);
  },
);

test("REG-102: a removal waits for an absent hub that got the cluster through a third one", () => {
  const { world, add, remove, deploy, catalogs } = fleet({ hubs: planet(3, 0) });
  world.cut(["r3"]);
  world.run(30_000);
  deploy(["r1"], 4);
  add("r1", "carried");
  world.run(1_000);
  world.cut(["r2"]);
  world.meet("r2", "r3");
  world.run(30_000);
  world.heal(["r2"]);
  world.cut(["r3"]);
  world.run(30_000);
  expect(world.owners("r3", ["carried"])).toEqual({ carried: "r3" });
  expect(remove("r1", "carried")).toBe(true);
  deploy(["r1"], 4);
  world.leap(WEEK);
  deploy(["r1"], 1);
  world.heal(["r3"]);
  world.run(20_000);
  expect(catalogs()).toEqual([""]);
});

test("REG-102: at the limit only that namespace's registrations are refused, and removing the failed hub frees the space", () => {
  const { world, ask, add, remove } = fleet({ hubs: planet(1, 1), limits: { maxClusters: 1_000 } });
  const ids = Array.from({ length: 2 * MAX_UNCONFIRMED }, (_, i) => `c${i}`);
  for (const id of ids) add("r1", id);
  world.kill("r1-l1");
  world.run(1_000);
  expect(ids.map((id) => remove("r1", id))).not.toContain(false);
  world.run(30_000);
  const advice = expect.stringContaining("until r1-l1 can confirm");
  expect(add("g", "last")).toMatchObject({ problem: { status: 507, detail: advice } });
  expect(add("g", "foreign", { namespace: "other" }).ok).toBe(true);
  expect(world.registry("g").backlog).toEqual(advice);
  expect(ask("g", { kind: "hub-remove", hubId: "r1" })).toMatchObject({ problem: { code: "hub_running" } });
  expect(ask("g", { kind: "hub-remove", hubId: "r9" })).toMatchObject({ problem: { code: "hub_unknown" } });
  expect(ask("g", { kind: "hub-remove", hubId: "r1-l1" })).toMatchObject({ ok: true });
  world.run(40_000);
  expect([add("g", "last").ok, world.registry("g").backlog]).toEqual([true, null]);
  expect(world.registry("r1").catalog.hub("r1-l1")?.state).toBe("left");
  world.start("r1-l1");
  world.run(2_000);
  world.kill("r1-l1");
  world.run(2_000);
  expect(world.registry("g").catalog.hub("r1-l1")?.state).toBe("failed");
});

test.each([0, 30_000])(
  "REG-102: a hub that registers an id before it has synced does not make it new (removed after %i ms)",
  (ms) => {
    const { world, add, decide, remove, deploy, catalogs } = fleet({ hubs: planet(3, 0) });
    add("r1", "a");
    world.run(1_000);
    world.cut(["r3"]);
    world.run(30_000);
    decide("r3", "cluster-drain", "a");
    deploy(["r1", "r2"], 3);
    for (const hub of ["r2", "r3"]) world.kill(hub);
    world.start("r2");
    add("r2", "a");
    if (ms > 0) world.run(ms);
    expect(remove("r2", "a")).toBe(true);
    deploy(["r1"], 4);
    world.heal(["r3"]);
    world.start("r3");
    world.run(60_000);
    expect(catalogs()).toEqual([""]);
  },
);

test("REG-102: neither a new disk nor a restart keeps more tombstones waiting", () => {
  const { world, add, remove, deploy, waiting } = fleet();
  for (const hub of EAST) world.kill(hub);
  world.run(30_000);
  deploy(["r1"], 2);
  world.run(60_000);
  const before = waiting();
  add("r1", "a");
  world.kill("r1-l1", "lost");
  world.start("r1-l1");
  world.run(60_000);
  remove("r1", "a");
  world.run(60_000);
  expect(waiting()).toBe(before);
  world.kill("r1-l1");
  for (const hub of EAST) world.start(hub);
  world.run(20_000);
  world.start("r1-l1");
  world.run(120_000);
  expect(waiting()).toBe(0);
});

test("REG-102: a removed hub's last contact counts while another hub is failed, however many tombstones wait", () => {
  const { world, ask, add, remove, deploy, waiting } = fleet({ hubs: planet(3, 0), limits: { maxClusters: 500 } });
  world.kill("r3");
  world.run(30_000);
  deploy(["r1"], 3);
  const ids = Array.from({ length: MAX_UNCONFIRMED / 2 }, (_, i) => `c${i}`);
  for (const id of ids) add("r1", id);
  world.kill("r2");
  world.run(30_000);
  ask("g", { kind: "hub-remove", hubId: "r2" });
  for (const id of ids) remove("r1", id);
  world.run(120_000);
  expect(waiting()).toBeGreaterThan(ids.length);
});

test("REG-60: a drain waits for its next instance, however many others wait", () => {
  const { world, ask, add, decide, catalogs } = fleet({ limits: { maxClusters: 1 } });
  for (let i = 0; i < 20; i++) {
    add("r1", `c${i}`);
    decide("r1", "cluster-drain", `c${i}`);
    ask("r1", { kind: "cluster-remove", clusterId: `c${i}`, byAgent: true });
  }
  world.run(120_000);
  expect(world.registry("g").status().limits.catalog_space.used).toBe(20 * 384);
  add("r1", "c0");
  world.run(1_000);
  expect(catalogs()).toEqual(["c0 drained"]);
});

test("REG-109: clusters stay removed when a hub returns that was no longer awaited", () => {
  const { world, ask, add, remove, deploy, catalogs, restart, waiting } = fleet({
    hubs: planet(2, 0),
    limits: { maxClusters: 500 },
  });
  const ids = Array.from({ length: 0.75 * MAX_UNCONFIRMED }, (_, i) => `c${i}`);
  for (const id of [...ids, "kept"]) add("r2", id);
  world.run(1_000);
  world.kill("r2");
  world.run(60_000);
  ask("g", { kind: "hub-remove", hubId: "r2" });
  expect(ids.map((id) => remove("r1", id))).not.toContain(false);
  for (let week = 0; week < 3; week++) {
    deploy(["r1"], 2);
    world.leap(WEEK);
  }
  expect(waiting()).toBeLessThan(ids.length);
  expect(add("r1", "c0").ok).toBe(true);
  restart(["g", "r1"]);
  world.start("r2");
  world.run(20_000);
  expect(catalogs()).toEqual(["c0,kept"]);
});
