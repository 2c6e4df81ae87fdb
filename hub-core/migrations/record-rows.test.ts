import { expect, test } from "vitest";
import { DecodeError } from "../base/wire/codec.ts";
import { OLDEST_VERSION } from "../base/wire/versions.ts";
import { readStored, storedForm } from "../catalog/registry/records/stored-records.ts";
import { MAX_REWRITES, migrateRecords, type RecordRow, rowOf } from "./record-rows.ts";

/** Returns the stored form of a `hub-state` record, whose `isRemoved` is true from version 15. */
function hubState(version: number, seq: number, hubId = "a"): Uint8Array {
  const head = [version, 1, 0x68, seq, 1, 0x6b, 1, 0];
  const id = new TextEncoder().encode(hubId);
  return Uint8Array.of(...head, 4, id.length, ...id, 1, 4, 2, ...(version >= 15 ? [1] : []));
}

const PLACEHOLDER = Uint8Array.of(3, 1, 0x68, 0, 1, 0x6b, 2, 1, 1, 9, 0);
const DAMAGED = Uint8Array.of(15, 255, 255);

/** The rows, each with what a hub must read from it. */
const ROWS: readonly (readonly [string, RecordRow, { seq: number; isRemoved: boolean } | null])[] = [
  ["one form", { key: "a", bytes: hubState(3, 1), newest: null }, { seq: 1, isRemoved: false }],
  ["two forms", { key: "b", bytes: hubState(7, 2), newest: hubState(15, 2) }, { seq: 2, isRemoved: true }],
  ["an outdated second form", { key: "c", bytes: hubState(3, 4), newest: hubState(15, 3) }, { seq: 4, isRemoved: false }],
  ["a damaged second form", { key: "d", bytes: hubState(7, 5), newest: DAMAGED }, { seq: 5, isRemoved: false }],
  ["today's form", rowOf("e", hubState(17, 6)), { seq: 6, isRemoved: true }],
  ["a spare", { key: "spare/1", bytes: PLACEHOLDER, newest: hubState(15, 7) }, { seq: 7, isRemoved: true }],
  ["a spare of 0.5.0", { key: "spare/2", bytes: hubState(16, 8), newest: hubState(14, 8) }, { seq: 8, isRemoved: true }],
  ["an absence", { key: "absent/a", bytes: PLACEHOLDER, newest: hubState(14, 9) }, { seq: 9, isRemoved: false }],
  ["today's deletion", rowOf("deleted/1", hubState(17, 10)), { seq: 10, isRemoved: true }],
  ["a damaged record", { key: "f", bytes: DAMAGED, newest: null }, null],
  ["a damaged spare", { key: "spare/3", bytes: PLACEHOLDER, newest: null }, null],
  ["a later version", { key: "g", bytes: hubState(200, 11), newest: null }, null],
];
const TABLE = ROWS.map(([, row]) => row);

function withWrites(table: readonly RecordRow[], writes: readonly RecordRow[]): RecordRow[] {
  return [...new Map([...table, ...writes].map((row) => [row.key, row])).values()];
}

test.each(ROWS)("WIRE-15: a row with %s gives its most complete record, or stays as it is", (_, row, expected) => {
  const { records, rewrites } = migrateRecords([row], []);
  const rumor = readStored(records.get(row.key) as Uint8Array, []);
  if (expected) expect(rumor).toMatchObject({ seq: expected.seq, body: { isRemoved: expected.isRemoved } });
  else expect([rumor, rewrites]).toEqual([expect.any(DecodeError), []]);
});

test("WIRE-15: after a crash at any write, the next start finds the same records and writes only the rest", () => {
  const { records, rewrites } = migrateRecords(TABLE, []);
  expect(rewrites).toHaveLength(7);
  for (let written = 0; written <= rewrites.length; written++) {
    const next = migrateRecords(withWrites(TABLE, rewrites.slice(0, written)), []);
    expect(next).toEqual({ records, rewrites: rewrites.slice(written) });
  }
});

test("WIRE-15: the rows that 0.6.0 has written after a rollback are migrated again", () => {
  const migrated = withWrites(TABLE, migrateRecords(TABLE, []).rewrites);
  const rolledBack = withWrites(migrated, [{ key: "a", bytes: hubState(7, 20), newest: hubState(15, 20) }]);
  expect(migrateRecords(rolledBack, []).rewrites).toEqual([rowOf("a", hubState(OLDEST_VERSION, 20))]);
});

test.each([
  ["rows", MAX_REWRITES.rows + 5, hubState(15, 1)],
  ["bytes", 300, largeState()],
])("WIRE-15: a start rewrites a limited number of %s, and still reads every record", (_, count, bytes) => {
  const table = Array.from({ length: count }, (_, at): RecordRow => ({ key: String(at), bytes, newest: null }));
  const first = migrateRecords(table, []);
  expect(first.rewrites.length).toBeLessThanOrEqual(MAX_REWRITES.rows);
  expect((first.rewrites.length - 1) * bytes.length).toBeLessThan(MAX_REWRITES.bytes);
  expect(new Set([...first.records.values()].map(([version]) => version))).toEqual(new Set([OLDEST_VERSION]));
  const second = migrateRecords(withWrites(table, first.rewrites), []);
  expect([second.records.size, first.rewrites.length + second.rewrites.length]).toEqual([count, count]);
  expect(second.rewrites.length).toBeGreaterThan(0);
});

/** An eventual key's record has had one layout, so only its first byte shows the version. */
function largeState(): Uint8Array {
  const entry = { actor: 0, stamp: 1, slot: "lww", field: "", value: JSON.stringify("a".repeat(16_000)) } as const;
  const contribution = { actors: ["a"], vector: [1], cloud: [], entries: [entry], tallies: [] };
  const body = { kind: "state", contribution, saidIn: 1 } as const;
  return storedForm({ origin: "h", seq: 1, key: "k", priority: "normal", expiresAt: null, body }).with(0, 3);
}
