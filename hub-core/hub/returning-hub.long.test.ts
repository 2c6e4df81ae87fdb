import { expect, test } from "vitest";
import { DELETION_PREFIX } from "../catalog/registry/records/stored-records.ts";
import type { EventualOp } from "../protocols/state/index.ts";
import { HubWorld, storedAfter, TWO_REGIONS } from "./hub-world.test-helper.ts";

const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;
const AWAY = "l-west-1";

test("REG-109: eventual keys stay deleted when a removed hub returns that was no longer awaited", () => {
  const world = new HubWorld(TWO_REGIONS);
  let asked = 0;
  const put = (hub: string, key: string, op: EventualOp) =>
    world.ask(hub, `${++asked}`, { kind: "state-eventual-put", key, op });
  const count = (hub: string, key: string, by: number) => put(hub, key, { type: "counter", op: "increment", by });
  const remove = (key: string) => world.ask("g", `${++asked}`, { kind: "state-eventual-delete", key });
  world.run(15_000);
  for (const key of ["deleted", "used again", "kept"]) count(AWAY, key, 5);
  put(AWAY, "set", { type: "set", op: "add", values: ["old"] });
  world.run(1_000);
  world.kill(AWAY);
  world.run(MINUTE);
  world.ask("g", "removal", { kind: "hub-remove", hubId: AWAY });
  for (const key of ["deleted", "used again", "set"]) remove(key);
  // The other hubs forget the records of a hub that has left after a day.
  world.stepClock(2 * DAY);
  world.run(MINUTE);
  const { maxKeys } = world.hubs.get("g")?.config.state ?? { maxKeys: 0 };
  for (let i = 0; i < 0.6 * maxKeys; i++) {
    count("g", `filler-${i}`, 1);
    remove(`filler-${i}`);
  }
  world.run(2 * MINUTE);
  world.stepClock(2 * DAY);
  world.run(MINUTE);
  expect(world.hubs.get("g")?.eventual.fingerprints().keys().toArray()).toEqual(["kept"]);

  count("r-east", "used again", 1);
  put("r-east", "set", { type: "set", op: "add", values: ["new"] });
  world.run(1_000);
  for (const id of [...world.hubs.keys()]) world.restart(id);
  world.restart(AWAY);
  world.run(MINUTE);
  for (const { eventual } of world.hubs.values()) {
    const values = ["deleted", "used again", "set", "kept"].map((key) => eventual.read(key)?.value);
    expect(values).toEqual([undefined, 1, ["new"], 5]);
  }
  // The fillers cost no row, because the absent hub has never written them.
  const stored = world.trace.flatMap(({ hub, effects }) => (hub === "g" ? effects : []));
  const rows = storedAfter(stored).records.keys();
  expect(rows.filter((row) => row.startsWith(DELETION_PREFIX)).toArray()).toHaveLength(3);
});
