import { expect, test } from "vitest";
import { Reader, Writer } from "../../../base/wire/bytes.ts";
import { StrongKeyValues } from "./key-values.ts";
import { MAX_CHANGES } from "./limits.ts";
import { briefly, del, inside, put, START } from "./operations.test-helper.ts";
import { MAX_KEPT_BYTES } from "./watched-prefixes.ts";

const LARGE = "x".repeat(700_000);
const MINE = { prefix: "mine/", since: 0 };

function flood(keys: StrongKeyValues): void {
  for (let bytes = 0; bytes < 2 * MAX_KEPT_BYTES; bytes += LARGE.length) keys.apply(put("large", LARGE), START);
}

test("WATCH-2: large values and a huge deletion under other prefixes evict no watched change", () => {
  const keys = new StrongKeyValues("global");
  for (const prefix of ["mine/", "large"]) keys.keepChanges({ prefix, since: 0 });
  keys.apply(put("mine/a", 1), START);
  flood(keys);
  keys.apply(del("mine/a"), START);
  for (let n = 0; n <= MAX_CHANGES; n++) keys.apply(put(`many/${n}`, n), START);
  keys.apply({ kind: "transaction", conditions: [], writes: [{ kind: "delete-prefix", prefix: "many/" }] }, START);
  const expected = { changes: [{ type: "put" }, { type: "delete" }], revision: keys.revision };
  expect(inside(keys.changes(MINE))).toMatchObject(expected);
  expect(briefly(keys.changes({ prefix: "large", since: 0 }))).toBe("410 compacted");
  for (const minutes of [1, 2]) keys.lapse(START + minutes * 60_000);
  expect(briefly(keys.changes(MINE))).toBe("410 compacted");
});

test.each([
  ["nothing", [], "200"],
  ["a write", [put("mine/a", 1)], "410 compacted"],
  ["a key that came and went", [put("mine/a", 1), del("mine/a")], "410 compacted"],
])("WATCH-2: a watch resumes from before the history only if it has missed nothing: %s", (_, missed, status) => {
  const keys = new StrongKeyValues("global");
  for (const operation of missed) keys.apply(operation, START);
  flood(keys);
  expect(briefly(keys.changes(MINE))).toBe(status);
});

function restarted(keys: StrongKeyValues): StrongKeyValues {
  const writer = new Writer(2);
  const copy = new StrongKeyValues("global");
  keys.write(writer);
  copy.read(new Reader(writer.finish(), 2))();
  return copy;
}

test.each([0, MAX_CHANGES])("FENCE-1: a snapshot keeps the history across skips, after %i other changes", (since) => {
  const keys = new StrongKeyValues("global");
  for (let n = 0; n < since; n++) keys.apply(put("other", n), START);
  for (const [at, operation] of [put("mine/a", 1), del("mine/a"), put("mine/b", 2)].entries()) {
    keys.apply(operation, START);
    keys.skipTo(10_000 * (at + 1));
  }
  keys.apply(put("mine/c", 3), START);
  const copy = restarted(restarted(keys));
  expect(inside(copy.changes({ ...MINE, since })).changes).toHaveLength(4);
  expect(copy.changes({ ...MINE, since })).toEqual(keys.changes({ ...MINE, since }));
  expect(briefly(copy.changes({ ...MINE, since: 15_000 }))).toBe("410 compacted");
});

test("FENCE-1: after a skip, commands have the same results as at a build that knows only `advance`", () => {
  const [skipped, advanced] = [true, false].map((skips) => {
    const keys = new StrongKeyValues("global");
    keys.apply(put("a", 1), START);
    if (skips) keys.skipTo(100);
    keys.apply({ kind: "advance", revision: 100 }, START);
    keys.apply(put("b", 1), START);
    const conditions = [{ kind: "unchanged", prefix: "a", since: 1 }] as const;
    return [keys, restarted(keys)].map((each) => [
      each.apply({ kind: "transaction", conditions, writes: [] }, START),
      each.list({ prefix: "" }),
    ]);
  });
  expect(skipped).toEqual(advanced);
});
