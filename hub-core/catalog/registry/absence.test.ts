import { expect, test } from "vitest";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import { recordKeys } from "../../base/wire/catalog.ts";
import type { World } from "./federation.test-helper.ts";
import { storedForm } from "./records/stored-records.ts";
import { federation } from "./requests/requests.test-helper.ts";

const DAY = 86_400_000;
const R2 = ["r2", "r2-l1", "r2-l2"];
const HERE = { assigned: true };

/** Lets days pass in several leaps, after each of which the hubs have time to act. */
function pass(world: World, days: number): void {
  for (let leap = 0; leap < 3; leap++) {
    world.run(40_000);
    world.leap((days * DAY) / 3);
  }
  world.run(40_000);
}

/** The ids in every running hub's catalog, once if all agree. */
function catalogs(world: World): string[] {
  const running = [...world.nodes.values()].filter(({ up }) => up);
  const ids = running.map(({ registry }) => [...registry.catalog.clusters()].map(({ record }) => record.clusterId));
  return [...new Set(ids.map((each) => each.sort().join()))];
}

/** The kinds of all records that `hub` holds about a cluster. */
function recordsOf(world: World, hub: string, id: string): string[] {
  const store = world.registry(hub).storeFor(null);
  return [...world.nodes.keys()].flatMap((origin) => store.newest(origin, `cluster/${id}`)?.body.kind ?? []);
}

function restart(world: World, hubs: readonly string[]): void {
  for (const hub of hubs) world.kill(hub);
  for (const hub of hubs) world.start(hub);
}

test("REG-14: a federation that was stopped for two months starts with all its clusters", () => {
  const { world, ask, register } = federation();
  register("r1-l1", "a", {}, HERE);
  ask("r1-l1", { kind: "cluster-drain", clusterId: "a" });
  for (const hub of world.nodes.keys()) world.kill(hub);
  world.leap(60 * DAY);
  for (const hub of world.nodes.keys()) world.start(hub);
  world.run(10_000);
  expect(ask("r2", { kind: "cluster-get", clusterId: "a" })).toMatchObject({ value: { state: "draining" } });
});

test("REG-100: removals on both sides of a long partition hold, and their tombstones go once it has healed", () => {
  const { world, ask, register } = federation();
  for (const id of ["kept", "west-1", "west-2"]) register("r1-l1", id, {}, HERE);
  for (const id of ["east-1", "east-2"]) register("r2-l1", id, {}, HERE);
  world.run(1_000);
  world.cut(R2);
  world.run(30_000);
  const remove = (near: string, clusterId: string) =>
    ask(world.owners(near, [clusterId])[clusterId] as string, { kind: "cluster-remove", clusterId }).ok;
  expect([
    remove("r1", "west-1"),
    remove("r1", "east-1"),
    remove("r2", "west-2"),
    remove("r2", "east-2"),
  ]).not.toContain(false);
  pass(world, 60);
  world.heal(R2);
  world.run(40_000);
  expect(catalogs(world)).toEqual(["kept"]);
  pass(world, 6);
  for (const hub of world.nodes.keys()) expect(recordsOf(world, hub, "east-1")).toEqual([]);
});

test.each(["failed", "left"] as const)(
  "REG-100: a removal waits for a hub that has %s, although all others restart",
  (how) => {
    const { world, ask, register } = federation({ registry: { adoptAfterMs: 100 * DAY } });
    register("r2-l1", "a", {}, HERE);
    world.run(1_000);
    world.kill("r2-l1", "kept", how);
    world.run(1_000);
    const owner = world.owners("r1", ["a"]).a;
    expect(ask(owner === "r2-l1" ? "r1-l1" : (owner as string), { kind: "cluster-remove", clusterId: "a" }).ok).toBe(
      true,
    );
    world.run(1_000);
    restart(world, ["g", "r1", "r1-l1", "r1-l2", "r2", "r2-l2"]);
    pass(world, 60);
    world.start("r2-l1");
    world.run(10_000);
    expect(catalogs(world)).toEqual([""]);
  },
);

test("REG-100: another hub stores the tombstones of a hub that is gone", () => {
  const { world, ask, register } = federation({ registry: { adoptAfterMs: 100 * DAY } });
  register("r2-l1", "a", {}, HERE);
  world.run(1_000);
  world.kill("r2-l1");
  world.run(1_000);
  ask("r1-l1", { kind: "cluster-remove", clusterId: "a" });
  world.run(1_000);
  world.kill("r1-l1");
  world.run(30_000);
  restart(world, ["g", "r1", "r1-l2", "r2", "r2-l2"]);
  world.start("r2-l1");
  world.run(10_000);
  expect(catalogs(world)).toEqual([""]);
});

test("REG-100: a tombstone that an older build stored with an expiry still suppresses its cluster", () => {
  const { world, register } = federation();
  register("r2-l1", "a", {}, HERE);
  for (const hub of world.nodes.keys()) world.kill(hub);
  const node = world.node("r1-l1");
  const body = {
    kind: "tombstone",
    clusterId: "a",
    incarnation: 2 ** 20 - 1,
    deletedAt: world.now + world.nodes.size,
    offer: "",
    removal: null,
    usedSince: 0,
  } as const;
  const about = { origin: "r1-l1", seq: node.seqCeiling - 1, key: "cluster/a", priority: "urgent" } as const;
  node.stored.set(about.key, storedForm({ ...about, expiresAt: world.now + DAY, body }));
  world.leap(45 * DAY);
  for (const hub of world.nodes.keys()) world.start(hub);
  world.run(10_000);
  expect(catalogs(world)).toEqual([""]);
});

test("REG-60: a registration overrides an earlier removal that its hub did not know of", () => {
  const { world, ask, register } = federation();
  register("r1-l1", "a", {}, HERE);
  ask("r1-l1", { kind: "cluster-remove", clusterId: "a" });
  for (const hub of world.nodes.keys()) world.kill(hub);
  world.leap(7 * DAY);
  for (const hub of R2) world.start(hub);
  register("r2-l1", "a", {}, HERE);
  restart(world, R2);
  for (const hub of ["g", "r1", "r1-l1", "r1-l2"]) world.start(hub);
  world.run(10_000);
  expect(catalogs(world)).toEqual(["a"]);
});

test.each([
  ["after", ""],
  ["before", "a"],
])(
  "REG-60: a cut-off hub's removal %s a registration that has outranked an older removal leaves '%s'",
  (when, left) => {
    const { world, ask, register } = federation();
    const useId = (hub: string): void => {
      register(hub, "a", {}, HERE);
      expect(ask(hub, { kind: "cluster-remove", clusterId: "a" }).ok).toBe(true);
      world.run(1_000);
    };
    world.cut(["r2-l1"]);
    world.cut(["r2-l2"]);
    useId("r1-l1");
    if (when === "before") useId("r2-l2");
    register("r2-l1", "a", {}, HERE);
    world.heal(["r2-l1"]);
    world.run(5_000);
    expect(world.owners("g", ["a"])).toEqual({ a: "r2-l1" });
    if (when === "after") useId("r2-l2");
    world.heal(["r2-l2"]);
    world.run(10_000);
    expect(catalogs(world)).toEqual([left]);
  },
);

test("REG-60: a hub that applies a declaration late does not remove a cluster that a user has registered since", () => {
  const { world, register } = federation();
  const cluster = { clusterId: "a", region: "r2", endpoints: [{ url: "http://a" }], services: [{ name: "web" }] };
  const declare = (hubs: readonly string[], stamp: number, clusters: (typeof cluster)[]): void => {
    const set = { namespace: "default", stamp, clusters, headers: new Map() };
    for (const hub of hubs) world.registry(hub).declared.set([set], world.now);
    world.run(30_000);
  };
  const hubs = [...world.nodes.keys()];
  for (const hub of hubs) world.registry(hub).declared.synced(world.now);
  declare(hubs, 1, [cluster]);
  const late = world.owners("g", ["a"]).a as string;
  world.cut([late]);
  declare(
    hubs.filter((hub) => hub !== late),
    2,
    [],
  );
  expect(register("r1-l1", "a", {}, HERE).ok).toBe(true);
  world.run(1_000);
  declare([late], 2, []);
  expect(recordsOf(world, late, "a")).toEqual(["tombstone"]);
  world.heal([late]);
  world.run(10_000);
  expect(catalogs(world)).toEqual(["a"]);
});

test("REG-101: a hub that missed a withdrawal drops the outdated record", () => {
  const { world, register } = federation();
  register("r1-l2", "a", {}, HERE);
  world.run(1_000);
  world.freeze("r2-l2");
  world.node("r1-l2").registry.setDraining(true, { now: world.now, ...world.outbox(world.node("r1-l2")) });
  pass(world, 6);
  world.thaw("r2-l2");
  world.run(10_000);
  expect(recordsOf(world, "r2-l2", "a")).toEqual(["cluster"]);
});

test("REG-101: hubs that started together compact at different times within the day's last hour", () => {
  const { world } = federation();
  const store = world.registry("g").storeFor(null);
  const compacted: number[] = [];
  for (const hours of [22.9, 0.6, 0.5]) {
    world.leap((hours * DAY) / 24);
    world.run(5_000);
    compacted.push([...world.nodes.keys()].filter((hub) => store.newest(hub, recordKeys.compaction)).length);
  }
  expect([compacted[0], compacted[2]]).toEqual([0, world.nodes.size]);
  expect(new Set(compacted).size).toBe(3);
});

test("REG-8: a hub that has left is forgotten after a day and restores its log when it returns, and a failed one stays", () => {
  const { world, ask, register } = federation();
  world.cut(["r2-l1"]);
  register("r2-l1", "unseen", {}, HERE);
  world.kill("r2-l1");
  world.kill("r2-l2");
  world.run(10_000);
  ask("g", { kind: "hub-remove", hubId: "r2-l1" });
  pass(world, 2);
  expect(["r2-l1", "r2-l2"].map((hub) => world.registry("r1").catalog.hub(hub)?.state)).toEqual([undefined, "failed"]);
  world.heal(["r2-l1"]);
  world.start("r2-l1");
  world.run(10_000);
  expect(catalogs(world)).toEqual(["unseen"]);
});

test("REG-101: a node that returns after it was forgotten has its entrance again", () => {
  const { world, ask } = federation();
  const node = world.node("r2-l1");
  const entrance = { kind: "entrance", addresses: ["192.0.2.1"], ready: [], leaving: false } as const;
  node.registry.publishRecord(entrance, contextAt(world.now, world.outbox(node)));
  const known = () => world.registry("r2").storeFor(null).newest("r2-l1", "entrance")?.body;
  world.run(5_000);
  world.kill("r2-l1");
  world.run(10_000);
  ask("g", { kind: "hub-remove", hubId: "r2-l1" });
  pass(world, 2);
  expect(known()).toBeUndefined();
  world.start("r2-l1");
  world.run(10_000);
  expect(known()).toMatchObject({ record: entrance });
});

test("REG-38: a deregistration yields to a drain that was acknowledged beyond a partition", () => {
  const { world, ask, register } = federation();
  register("r2-l1", "a", { ttlMs: 10_000, deregisterAfterMs: 3_600_000 }, HERE);
  world.run(1_000);
  world.cut(R2);
  world.run(30_000);
  expect(ask(world.owners("r1", ["a"]).a as string, { kind: "cluster-drain", clusterId: "a" }).ok).toBe(true);
  // These handovers give the home side the highest incarnation.
  const home = world.node("r2-l1");
  for (const draining of [true, false]) {
    home.registry.setDraining(draining, { now: world.now, ...world.outbox(home) });
    world.run(5_000);
  }
  pass(world, 1);
  expect(catalogs(world).sort()).toEqual(["", "a"]);
  world.heal(R2);
  world.run(40_000);
  expect(catalogs(world)).toEqual(["a"]);
});
