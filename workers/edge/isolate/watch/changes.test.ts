import { expect, test } from "vitest";
import { Changes, MAX_CHANGES } from "./changes.ts";

const at = (hubId: string, version: number) => ({ hubId, version });
const named = (...names: string[]) =>
  names.map((name) => ({ kind: "clusters", name, before: "unknown", after: null }) as const);

function namesSince(changes: Changes, hubId: string, version: number): string[] | null {
  return changes.since(at(hubId, version))?.map(({ name }) => name) ?? null;
}

test("changes after a position are returned, even across a hub failover", () => {
  const changes = new Changes(at("a", 10));
  changes.add(named("x"), at("a", 12));
  changes.add(named("y"), at("a", 15));
  changes.add(named("differs"), at("b", 3));
  changes.add(named("z"), at("b", 4));
  changes.add([], at("a", 20));
  changes.add(named("back"), at("a", 21));
  expect(namesSince(changes, "a", 9)).toBe(null);
  expect(namesSince(changes, "a", 10)).toEqual(["x", "y", "differs", "z", "back"]);
  expect(namesSince(changes, "a", 13)).toEqual(["y", "differs", "z", "back"]);
  expect(namesSince(changes, "b", 2)).toBe(null);
  expect(namesSince(changes, "b", 3)).toEqual(["z", "back"]);
  expect(namesSince(changes, "a", 20)).toEqual(["back"]);
  expect(namesSince(changes, "a", 21)).toEqual([]);
  expect(namesSince(changes, "c", 21)).toBe(null);
});

test("ROUTE-99: a position from another run of the hub is unavailable, even if its version is higher", () => {
  const changes = new Changes(at("a", 10));
  changes.add(named("x"), at("a", 12));
  expect([namesSince(changes, "a", 14), namesSince(changes, "a", 5_000_000)]).toEqual([[], null]);
});

test("a position older than the history is reported as unavailable", () => {
  const changes = new Changes(at("a", 0));
  for (let version = 1; version <= 2 * MAX_CHANGES + 1; version++) changes.add(named(`c${version}`), at("a", version));
  expect(namesSince(changes, "a", 1)).toBe(null);
  expect(namesSince(changes, "a", MAX_CHANGES)).toBe(null);
  expect(namesSince(changes, "a", MAX_CHANGES + 2)?.length).toBe(MAX_CHANGES - 1);
});

test("WATCH-2: one update that exceeds the history reaches a reader that had kept up", () => {
  const changes = new Changes(at("a", 1));
  changes.add(named(...Array.from({ length: 3 * MAX_CHANGES }, (_, n) => `c${n}`)), at("a", 2));
  changes.add(named("next"), at("a", 3));
  expect(namesSince(changes, "a", 1)).toHaveLength(3 * MAX_CHANGES + 1);
});
