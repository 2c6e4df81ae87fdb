import { expect, test } from "vitest";
import { hash32 } from "../base/random.ts";
import type { HubId } from "../base/types.ts";
import { DELETION_PREFIX } from "../catalog/registry/records/stored-records.ts";
import type { EventualOp } from "../protocols/state/index.ts";
import type { Hub } from "./hub.ts";
import { HubWorld, storedAfter, TWO_REGIONS } from "./hub-world.test-helper.ts";
import type { Question } from "./requests/requests.ts";

const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;
const AWAY = "l-west-1";
/** So few keys fit that some deletions make the hubs stop waiting for a hub that has left. */
const MAX_KEYS = 100;

function federation() {
  const world = new HubWorld(TWO_REGIONS);
  const configs = new Map(world.hubs.entries().map(([id, { config }]) => [id, config]));
  const restart = (id: HubId): void => {
    const config = configs.get(id) as Hub["config"];
    // Equal seeds would give all hubs the same replica id.
    world.restart(id, { seed: hash32(id), config: { ...config, state: { ...config.state, maxKeys: MAX_KEYS } } });
  };
  for (const id of configs.keys()) restart(id);
  world.run(15_000);

  let asked = 0;
  const ask = (hub: HubId, question: Question): void => world.ask(hub, `${++asked}`, question);
  const put = (hub: HubId, key: string, op: EventualOp): void => ask(hub, { kind: "state-eventual-put", key, op });
  const count = (hub: HubId, key: string, by: number): void => put(hub, key, { type: "counter", op: "increment", by });
  const remove = (key: string): void => ask("g", { kind: "state-eventual-delete", key });
  const storedKeys = (): string[] => (world.hubs.get("g") as Hub).eventual.fingerprints().keys().toArray();
  /** The other hubs forget the records of a hub that has left after a day. */
  const passDays = (): void => {
    world.stepClock(2 * DAY);
    world.run(MINUTE);
  };
  return {
    world,
    restart,
    put,
    count,
    remove,
    restore: (hub: HubId, key: string): void =>
      ask(hub, { kind: "state-eventual-restore", key, content: [{ type: "counter", values: [5] }] }),
    kill: (hub: HubId): void => {
      world.run(1_000);
      world.kill(hub);
      world.run(MINUTE);
    },
    giveUp: (): void => {
      ask("g", { kind: "hub-remove", hubId: AWAY });
      world.run(1_000);
    },
    passDays,
    /** The hubs release tombstones only while they are crowded, so one round of fillers may leave some. */
    releaseTombstones: (keys: readonly string[]): void => {
      for (let round = 0; round < 10 && keys.some((key) => storedKeys().includes(key)); round++) {
        for (let i = 0; i < 0.6 * MAX_KEYS; i++) {
          count("g", `filler-${round}-${i}`, 1);
          remove(`filler-${round}-${i}`);
        }
        world.run(2 * MINUTE);
      }
      passDays();
      expect(storedKeys().filter((key) => keys.includes(key))).toEqual([]);
    },
    bringBack: (): void => {
      world.run(1_000);
      for (const id of [...world.hubs.keys()]) restart(id);
      restart(AWAY);
      world.run(MINUTE);
    },
    expectValues: (keys: readonly string[], values: readonly unknown[]): void => {
      for (const { eventual } of world.hubs.values())
        expect(keys.map((key) => eventual.read(key)?.value)).toEqual(values);
    },
  };
}

test("REG-109: eventual keys stay deleted when a removed hub returns that was no longer awaited", () => {
  const hubs = federation();
  for (const key of ["deleted", "used again", "kept"]) hubs.count(AWAY, key, 5);
  hubs.put(AWAY, "set", { type: "set", op: "add", values: ["old"] });
  hubs.kill(AWAY);
  hubs.giveUp();
  for (const key of ["deleted", "used again", "set"]) hubs.remove(key);
  hubs.passDays();
  hubs.releaseTombstones(["deleted", "used again", "set"]);

  hubs.count("r-east", "used again", 1);
  hubs.put("r-east", "set", { type: "set", op: "add", values: ["new"] });
  hubs.bringBack();
  hubs.expectValues(["deleted", "used again", "set", "kept"], [undefined, 1, ["new"], 5]);
  // The fillers cost no row, because the absent hub has never had them.
  const stored = hubs.world.trace.flatMap(({ hub, effects }) => (hub === "g" ? effects : []));
  const rows = storedAfter(stored).records.keys();
  expect(rows.filter((row) => row.startsWith(DELETION_PREFIX)).toArray()).toHaveLength(3);
});

test("REG-109: a key stays deleted if its deletion came before the hub's removal", () => {
  const hubs = federation();
  hubs.count(AWAY, "deleted", 5);
  hubs.kill(AWAY);
  hubs.remove("deleted");
  hubs.passDays();
  hubs.giveUp();
  hubs.releaseTombstones(["deleted"]);
  hubs.bringBack();
  hubs.expectValues(["deleted"], [undefined]);
});

test("REG-109: a key that the removed hub has restored stays deleted, unless it is restored again", () => {
  const hubs = federation();
  const keys = ["deleted", "restored again"];
  for (const key of keys) hubs.restore(AWAY, key);
  hubs.kill(AWAY);
  hubs.giveUp();
  hubs.passDays();
  for (const key of keys) hubs.remove(key);
  hubs.releaseTombstones(keys);
  hubs.restore("r-east", "restored again");
  hubs.bringBack();
  hubs.expectValues(keys, [undefined, 5]);
});

test("REG-109: a key stays deleted if the removed hub had taken it over from a failed hub", () => {
  const hubs = federation();
  // Each key has its own order of the hubs that take it over.
  const keys = Array.from({ length: 20 }, (_, i) => `key-${i}`);
  for (const key of keys) hubs.count("l-east-1", key, 5);
  hubs.kill("l-east-1");
  hubs.world.run(MINUTE);
  hubs.kill(AWAY);
  hubs.restart("l-east-1");
  hubs.giveUp();
  hubs.passDays();
  for (const key of keys) hubs.remove(key);
  hubs.releaseTombstones(keys);
  hubs.bringBack();
  hubs.expectValues(
    keys,
    keys.map(() => undefined),
  );
});

test("REG-109: a writer whose counter the removed hub had taken over can go on with it, and begin it again", () => {
  const hubs = federation();
  const keys = Array.from({ length: 20 }, (_, i) => `key-${i}`);
  for (const key of keys) hubs.count("l-east-1", key, 5);
  hubs.kill("l-east-1");
  hubs.world.run(MINUTE);
  hubs.kill(AWAY);
  hubs.restart("l-east-1");
  hubs.giveUp();
  hubs.passDays();
  for (const key of keys) hubs.count("l-east-1", key, 2);
  hubs.world.run(1_000);
  for (const key of keys) hubs.remove(key);
  hubs.releaseTombstones(keys);
  for (const key of keys) hubs.count("l-east-1", key, 1);
  hubs.bringBack();
  hubs.expectValues(
    keys,
    keys.map(() => 1),
  );
});

test("REG-109: if the removed hub went on writing a deleted key, those writes survive, and a counter keeps its total", () => {
  const hubs = federation();
  hubs.count(AWAY, "counter", 5);
  hubs.put(AWAY, "set", { type: "set", op: "add", values: ["old"] });
  hubs.world.run(1_000);
  hubs.world.island = new Set([AWAY]);
  hubs.count(AWAY, "counter", 1);
  hubs.put(AWAY, "set", { type: "set", op: "add", values: ["new"] });
  hubs.kill(AWAY);
  hubs.world.island = new Set();
  hubs.giveUp();
  for (const key of ["counter", "set"]) hubs.remove(key);
  hubs.passDays();
  hubs.releaseTombstones(["counter", "set"]);
  hubs.bringBack();
  hubs.expectValues(["counter", "set"], [6, ["new"]]);

  hubs.remove("counter");
  hubs.releaseTombstones(["counter"]);
  hubs.count(AWAY, "counter", 2);
  hubs.world.run(MINUTE);
  hubs.expectValues(["counter"], [2]);
});

test("REG-109: a counter that has begun again keeps its counts when a second removed hub returns", () => {
  const hubs = federation();
  hubs.count(AWAY, "counter", 5);
  hubs.kill(AWAY);
  hubs.giveUp();
  hubs.remove("counter");
  hubs.passDays();
  hubs.releaseTombstones(["counter"]);
  hubs.kill("l-east-2");
  hubs.world.ask("g", "second removal", { kind: "hub-remove", hubId: "l-east-2" });
  hubs.bringBack();
  hubs.releaseTombstones(["counter"]);
  hubs.count(AWAY, "counter", 2);
  hubs.world.run(MINUTE);
  hubs.restart("l-east-2");
  hubs.world.run(MINUTE);
  hubs.expectValues(["counter"], [2]);
});

test.each([0, 2_500, 5_000, 7_500])(
  "REG-109: a hub that shuts down %i ms after deletions loses no count when it uses the keys again",
  (afterMs) => {
    const { world, count, remove, restart, expectValues } = federation();
    const keys = Array.from({ length: 45 }, (_, i) => `key-${i}`);
    for (const key of keys) count(AWAY, key, 5);
    world.run(2_000);
    for (const key of keys) {
      remove(key);
      world.run(1_000);
    }
    world.run(afterMs);
    world.ask(AWAY, "shutdown", { kind: "shutdown" });
    world.run(3_000);
    world.kill(AWAY);
    world.run(MINUTE);
    restart(AWAY);
    world.run(5 * MINUTE);
    for (const key of keys) count(AWAY, key, 2);
    world.run(MINUTE);
    expectValues(
      keys,
      keys.map(() => 2),
    );
  },
);
