import { expect, test } from "vitest";
import { encodeSnapshot } from "../../../base/wire/log.ts";
import { emptyEntry, GROUP, votersOf } from "../consensus.test-helper.ts";
import { loadLog, logEntry, RaftLog, readLogEntry } from "./log.ts";

const noop = (term: number, at = 0) => logEntry({ term, at, body: { kind: "noop" } });

function logOf(...terms: number[]): RaftLog {
  const log = new RaftLog();
  for (const term of terms) log.append(noop(term));
  return log;
}

test("RAFT-14: truncation removes entries and their configurations", () => {
  const log = logOf(1, 1);
  const configuration = votersOf(["a"]);
  log.append(logEntry({ term: 2, at: 5, body: { kind: "configuration", configuration } }));
  log.append(noop(2, 9));
  expect([log.lastIndex, log.configurationIndex, log.configuration, log.lastAt]).toEqual([4, 3, configuration, 9]);
  log.truncate(3);
  expect([log.lastIndex, log.lastTerm, log.configurationIndex, log.configuration.voters]).toEqual([2, 1, 0, []]);
  expect(log.bytes).toBe(logOf(1, 1).bytes);
});

test("RAFT-38: each index uses the latest configuration at or before it", () => {
  const log = logOf(1);
  for (const voters of [["a"], ["a", "b"]]) {
    log.append(logEntry({ term: 1, at: 0, body: { kind: "configuration", configuration: votersOf(voters) } }));
    log.append(noop(1));
  }
  const sizes = [0, 1, 2, 3, 4, 5, 9].map((index) => log.configurationAt(index).voters.length);
  expect(sizes).toEqual([0, 0, 1, 1, 2, 2, 2]);
  log.compact(3);
  expect([log.snapshotIndex, log.configurationAt(3).voters.length, log.configurationAt(5).voters.length]).toEqual([
    3, 1, 2,
  ]);
});

test("RAFT-16: the conflict hint is the last entry whose term is not above the other log's", () => {
  const log = logOf(1, 1, 3, 3, 5);
  expect([0, 1, 2, 3, 4, 5].map((term) => log.lastOfTermUpTo(term, 5))).toEqual([0, 2, 2, 4, 4, 5]);
  expect(log.lastOfTermUpTo(3, 3)).toBe(3);
  expect(log.lastOfTermUpTo(9, 99)).toBe(5);
  log.compact(4);
  expect(log.lastOfTermUpTo(1, 5)).toBe(4);
  expect(log.lastOfTermUpTo(1, 2)).toBe(2);
});

test("RAFT-18: a slice is limited by count and size, but has at least one entry", () => {
  const log = logOf(1, 1, 1, 1);
  const size = noop(1).bytes.length;
  expect(log.slice(2, 2, 1_000)).toHaveLength(2);
  expect(log.slice(1, 10, 2 * size)).toHaveLength(2);
  expect(log.slice(1, 10, 1)).toHaveLength(1);
  expect(log.slice(5, 10, 1_000)).toEqual([]);
});

test("RAFT-34: installing a snapshot keeps later entries only if the log matches it", () => {
  const snapshot = (term: number) => ({ index: 2, term, at: 4, configuration: votersOf(["z"]) });
  const agrees = logOf(1, 2, 2);
  agrees.install(snapshot(2));
  expect([agrees.snapshotIndex, agrees.lastIndex, agrees.termAt(3)]).toEqual([2, 3, 2]);
  const differs = logOf(1, 1, 1);
  differs.install(snapshot(2));
  expect([differs.snapshotIndex, differs.lastIndex, differs.lastTerm, differs.lastAt, differs.bytes]).toEqual([
    2, 2, 2, 4, 0,
  ]);
  expect(differs.configuration).toEqual(votersOf(["z"]));
});

test("RAFT-35: loading a log skips entries covered by the snapshot, and rejects a gap", () => {
  const snapshot = encodeSnapshot({
    index: 2,
    term: 1,
    at: 3,
    configuration: votersOf(["a"]),
    data: new Uint8Array([1]),
  });
  const entries = [2, 3, 4].map((index) => ({ index, bytes: emptyEntry(2, index) }));
  const { log } = loadLog(GROUP, { snapshot, entries });
  expect([log.snapshotIndex, log.lastIndex, log.lastAt, log.configuration]).toEqual([2, 4, 4, votersOf(["a"])]);
  expect(() => loadLog(GROUP, { snapshot, entries: entries.slice(2) })).toThrow("no gap");
  expect(() => loadLog(GROUP, { snapshot: new Uint8Array([9]), entries: [] })).toThrow("cannot be read");
  expect(() => loadLog(GROUP, { snapshot, entries: [{ index: 3, bytes: new Uint8Array([250]) }] })).toThrow("entry 3");
});

test("replicas in one process hold one copy of an entry that they read", () => {
  const made = noop(3, 77);
  const first = readLogEntry(made.bytes.slice());
  expect(readLogEntry(made.bytes.slice())).toBe(first);
  expect(first).toEqual(made);
  expect(readLogEntry(noop(3, 78).bytes)).not.toBe(first);
});

test("the log keeps an applied entry's bytes but frees its commands", () => {
  const log = new RaftLog();
  const session = { hubId: "a", replica: 1, incarnation: 1, seq: 1, floor: 1 };
  const command = { session, idempotency: null, operation: { kind: "lapse" } } as const;
  const made = logEntry({ term: 2, at: 5, body: { kind: "commands", commands: [command] } });
  log.append(made);
  log.applied(1);
  expect(log.entry(1)).toEqual({
    bytes: made.bytes,
    entry: { term: 2, at: 5, body: { kind: "commands", commands: [] } },
  });
  expect([log.termAt(1), log.lastAt, log.bytes]).toEqual([2, 5, made.bytes.length]);
});
