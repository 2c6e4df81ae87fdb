import { beforeEach, expect, test } from "vitest";
import type { TransactionCondition, TransactionWrite } from "../../wire/log.ts";
import { StrongKeyValues } from "./key-values.ts";
import { MAX_BYTES, MAX_KEYS } from "./limits.ts";
import { briefly, del, inside, put, START } from "./operations.test-helper.ts";

let keys: StrongKeyValues;

beforeEach(() => {
  keys = new StrongKeyValues("global");
  keys.apply(put("a/1", 1), START);
});

const set = (key: string, more = {}): TransactionWrite => ({ ...put(key, 2), newHolder: false, ...more });
const transact = (conditions: TransactionCondition[], ...writes: TransactionWrite[]): string =>
  briefly(keys.apply({ kind: "transaction", conditions, writes }, START));

test("STRONG-16: a watch receives all writes of a transaction in one revision", () => {
  expect(transact([{ kind: "version", key: "a/1", version: 1 }], set("b"), del("a/1"), del("absent"))).toBe("200");
  expect(inside(keys.changes({ prefix: "", since: 1, limit: 1 })).changes).toMatchObject([
    { type: "put", key: "b", revision: 2 },
    { type: "delete", key: "a/1", revision: 2 },
  ]);
});

test("STRONG-16: a failed condition or an unknown lease prevents every write", () => {
  expect(transact([{ kind: "version", key: "a/1", version: 0 }], set("b"))).toBe("412 version_mismatch");
  expect(transact([{ kind: "fence", key: "a/1", token: 7 }], set("b"))).toBe("412 fenced_off");
  expect(transact([], set("b"), set("c", { lease: "gone" }))).toBe("404 lease_unknown");
  expect(keys.revision).toBe(1);
});

test("STRONG-16: a condition on a prefix fails after a deletion under it, and for a revision outside the history", () => {
  const unchanged = (since: number): string => transact([{ kind: "unchanged", prefix: "a/", since }], set("b"));
  expect([unchanged(1), unchanged(1)]).toEqual(["200", "200"]);
  keys.apply(del("a/1"), START);
  expect(unchanged(1)).toBe("412 prefix_changed");
  keys.apply({ kind: "advance", revision: 100 }, START);
  expect([unchanged(99), unchanged(101), unchanged(100)]).toEqual(["412 prefix_changed", "412 prefix_changed", "200"]);
});

test("STRONG-16: a write changes the fencing token only if it asks for that", () => {
  transact([], set("a/1"));
  expect(inside(keys.get("a/1")).fencing_token).toBe(1);
  transact([], set("a/1", { newHolder: true }));
  expect(inside(keys.get("a/1"))).toMatchObject({ fencing_token: 3, create_revision: 1 });
});

test("STRONG-16: limits apply to the result of the whole transaction", () => {
  const value = JSON.stringify("x".repeat(MAX_BYTES / 200));
  expect(transact([], ...Array.from({ length: 200 }, (_, i) => set(`k${i}`, { value })))).toBe(
    "507 capacity_exhausted",
  );
  for (let i = 1; i < MAX_KEYS; i++) keys.apply(put(`k${i}`, 0), START);
  expect(transact([], set("a/1"), set("b"))).toBe("507 capacity_exhausted");
  expect(transact([], set("b"), del("a/1"))).toBe("200");
});
