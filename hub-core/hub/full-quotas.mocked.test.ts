import { expect, test, vi } from "vitest";
import { Applier } from "../apply/sites.test-helper.ts";
import type { Reply } from "../base/problem.ts";
import { HubWorld, TWO_REGIONS } from "./hub-world.test-helper.ts";

vi.mock("../catalog/registry/limits.ts", async (original) => ({
  ...(await original<object>()),
  MAX_RECORDS: 100,
  MAX_STATE_RECORDS: 10,
  MAX_STATE_BYTES: 10_000,
}));

/** The lengths of values with which each limit is reached first. */
const LIMITS = [
  ["state_records", 1],
  ["state_bytes", 2_000],
] as const;

function planet(length = 1) {
  const world = new HubWorld(TWO_REGIONS.filter(({ tier }) => tier !== "local"));
  world.run(5_000);
  const api = new Applier(world);
  const put = (at: string, key: string): Reply =>
    api.ask(at, { kind: "state-eventual-put", key, op: { type: "lww", op: "set", value: "x".repeat(length) } });
  const fill = (at: string): string[] => {
    const keys = Array.from({ length: 11 }, (_, i) => `${at}/${i}`).filter((key) => put(at, key).ok);
    world.run(1_000);
    return keys;
  };
  const missing = (at: string, keys: readonly string[]): string[] =>
    keys.filter((key) => !world.hubs.get(at)?.eventual.read(key));
  return { world, api, put, fill, missing };
}

test.each(LIMITS)("STATE-23: both sides of a partition fill %s, and every hub then has all keys", (limit, length) => {
  const { world, put, fill, missing } = planet(length);
  world.island = new Set(["r-west"]);
  const keys = [...fill("g"), ...fill("r-west")];
  world.island = new Set();
  world.run(30_000);
  for (const id of world.hubs.keys()) expect(missing(id, keys)).toEqual([]);
  expect(put("g", "more")).toMatchObject({ problem: { status: 507, detail: expect.stringContaining(limit) } });
  expect(put("g", "g/0")).toMatchObject({ status: 200 });
});

test.each(LIMITS)("STATE-23: with full %s, the keys of a lost hub survive a restart of the others", (_, length) => {
  const { world, fill, missing } = planet(length);
  const keys = fill("r-west");
  world.kill("r-west");
  world.run(60_000);
  for (const id of ["g", "r-east"]) world.restart(id);
  world.run(10_000);
  expect(missing("g", keys)).toEqual([]);
});

test("STATE-17: a full hub deletes a key that another hub has written", () => {
  const { world, api, fill, missing } = planet();
  const keys = fill("r-west");
  expect(api.ask("g", { kind: "state-eventual-delete", key: "r-west/0" })).toMatchObject({ ok: true });
  world.run(1_000);
  expect(missing("r-west", keys)).toEqual(["r-west/0"]);
});

test("STATE-40: a restore has room for both sides of a partition, and a refused one deletes nothing", () => {
  const { api, fill, missing } = planet();
  const keys = fill("g");
  const content = [{ type: "lww", values: [1] }] as const;
  const restore = (key: string): boolean => api.ask("g", { kind: "state-eventual-restore", key, content }).ok;
  const restored = keys.filter((key) => restore(`other/${key}`));
  expect([restore("g/0"), missing("g", keys)]).toEqual([false, []]);
  expect(restored).toEqual(keys);
});

test("the round trips that all hubs take leave half of the records to the catalog", () => {
  const { world, api } = planet();
  const report = (at: string): Reply => {
    const coordinates = { latitude: 0, longitude: 0 };
    const observations = Array.from({ length: 30 }, (_, i) => ({
      from: `${at}-${i}`,
      coordinates,
      to: "g",
      rttMs: 50,
    }));
    return api.ask(at, { kind: "latency-report", observations });
  };
  expect(report("g")).toMatchObject({ value: { accepted: 30 } });
  world.run(5_000);
  expect(report("r-west")).toMatchObject({ problem: { status: 429, code: "too_many_observations" } });
  expect(report("g")).toMatchObject({ value: { accepted: 30 } });
});
