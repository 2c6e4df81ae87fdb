import { beforeEach, expect, test } from "vitest";
import type { TransactionCondition, TransactionWrite } from "../../../base/wire/log.ts";
import { StrongKeyValues } from "./key-values.ts";
import { FIRST_MAX_BYTES, MAX_CHANGES, MAX_KEYS, RESERVE } from "./limits.ts";
import { briefly, del, grant, inside, put, START } from "./operations.test-helper.ts";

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
  const value = JSON.stringify("x".repeat(FIRST_MAX_BYTES / 200));
  expect(transact([], ...Array.from({ length: 200 }, (_, i) => set(`k${i}`, { value })))).toBe(
    "507 capacity_exhausted",
  );
  for (let i = 1; i < MAX_KEYS; i++) keys.apply(put(`k${i}`, 0), START);
  expect(transact([], set("a/1"), set("b"))).toBe("507 capacity_exhausted");
  expect(transact([], set("b"), del("a/1"))).toBe("200");
});

test("STRONG-16: the condition `unlocked` fails for a lease and for a session, but not for a user's text", () => {
  const session = { id: "s" };
  keys.apply(grant("l", 2_000), START);
  keys.apply(put("leased", 1, { lease: "l" }), START);
  keys.apply(put("held", { $consul: { flags: "1", session }, value: 1 }), START);
  keys.apply(put("text", { $consul: { flags: "1" }, value: { session } }), START);
  const results = ["absent", "text", "leased", "held"].map((key) => transact([{ kind: "unlocked", key }], set("b")));
  expect(results).toEqual(["200", "200", "412 key_locked", "412 key_locked"]);
});

test("STRONG-18: a resized store that is full takes only small locks and internal keys, up to its reserve", () => {
  const fill = (name: string, value: unknown, more = {}): void => {
    for (let i = 0; keys.apply(put(`${name}${i}`, value, more), START).ok; i++);
  };
  keys.apply({ kind: "resize", maxBytes: 100_000 }, START);
  keys.apply(grant("l", 2_000), START);
  fill("large", "x".repeat(5_000));
  fill("small", 1);
  expect(keys.usage().bytes.used).toBeLessThanOrEqual(100_000);
  expect(transact([], set("lock", { lease: "l" }), set("default/.consul/sessions/s"))).toBe("200");
  expect(transact([], set("second", { lease: "l" }), set("a plain key"))).toBe("507 capacity_exhausted");
  expect(briefly(keys.apply(put("big", "x".repeat(5_000), { lease: "l" }), START))).toBe("507 capacity_exhausted");
  fill("lock", "x".repeat(4_000), { lease: "l" });
  expect(keys.usage().bytes.used).toBeGreaterThan(RESERVE.bytes);
  expect(keys.usage().bytes.used).toBeLessThanOrEqual(100_000 + RESERVE.bytes);
  expect(transact([], del("large0"), set("large1"))).toBe("200");
});

test("STRONG-19: a listing reports the last deletion under its prefix, and a later revision once that is forgotten", () => {
  const lastDeletion = (prefix: string): number => inside(keys.list({ prefix })).last_deletion;
  transact([], { kind: "delete-prefix", prefix: "a/" });
  const churn = (count: number): void => {
    for (let i = 0; i < count; i++) for (const each of [put(`b${i}`, 1), del(`b${i}`)]) keys.apply(each, START);
  };
  churn(MAX_CHANGES - 1);
  expect([lastDeletion("a"), lastDeletion("c"), lastDeletion("")]).toEqual([2, 0, keys.revision]);
  churn(MAX_CHANGES);
  expect(lastDeletion("a")).toBeGreaterThan(2);
});
