import * as fc from "fast-check";
import { expect, test } from "vitest";
import { SNAPSHOT_PART_BYTES } from "../../../base/wire/consensus-messages.ts";
import { SnapshotAssembly, SnapshotTransfer } from "./snapshot-transfer.ts";

const SIZE = 10 * SNAPSHOT_PART_BYTES + 5;
const bytes = Uint8Array.from({ length: SIZE }, (_, i) => (i * 7) % 251);
const about = { index: 9, snapshotTerm: 2, size: SIZE };

test("RAFT-33: the window starts at four parts and slides with each acknowledgement", () => {
  const transfer = new SnapshotTransfer(9, 2, bytes);
  expect(transfer.next().map(({ offset }) => offset / SNAPSHOT_PART_BYTES)).toEqual([0, 1, 2, 3]);
  expect(transfer.next()).toEqual([]);
  transfer.acknowledged(2 * SNAPSHOT_PART_BYTES);
  expect(transfer.next().map(({ offset }) => offset / SNAPSHOT_PART_BYTES)).toEqual([4, 5]);
});

test("RAFT-33: a follower that answers several heartbeats late is sent each byte once", () => {
  const transfer = new SnapshotTransfer(9, 2, bytes);
  const assembly = new SnapshotAssembly();
  const answers: number[][] = [[], [], [], []];
  let sent = 0;
  for (let heartbeat = 0; heartbeat < 30; heartbeat++) {
    for (const offset of answers.shift() ?? []) transfer.acknowledged(offset);
    transfer.probe();
    const parts = transfer.next();
    for (const { part } of parts) sent += part.length;
    answers.push(parts.map((part) => assembly.take(5, { ...about, ...part }).offset));
  }
  expect(sent).toBe(SIZE);
});

test("RAFT-33: the window doubles up to 32 parts, so that 2 MiB take seven round trips", () => {
  const transfer = new SnapshotTransfer(9, 2, new Uint8Array(128 * SNAPSHOT_PART_BYTES));
  const rounds: number[] = [];
  for (let parts = transfer.next(); parts.length > 0; parts = transfer.next()) {
    rounds.push(parts.length);
    for (const { offset, part } of parts) transfer.acknowledged(offset + part.length);
  }
  expect(rounds).toEqual([4, 4, 8, 16, 32, 32, 32]);
});

test("RAFT-33: a restarted follower receives the snapshot from the beginning", () => {
  const transfer = new SnapshotTransfer(9, 2, bytes);
  transfer.next();
  transfer.acknowledged(3 * SNAPSHOT_PART_BYTES);
  transfer.next();
  transfer.probe();
  transfer.next();
  transfer.acknowledged(0);
  expect(transfer.next()[0]?.offset).toBe(0);
});

test("RAFT-20: an acknowledgement beyond the snapshot's size is ignored", () => {
  const transfer = new SnapshotTransfer(9, 2, bytes);
  transfer.next();
  transfer.acknowledged(SIZE + 1);
  expect(transfer.next()).toEqual([]);
});

test("RAFT-33: a snapshot arrives intact despite loss, duplication, reordering and restarts", async () => {
  const event = fc.record({
    lose: fc.boolean(),
    twice: fc.boolean(),
    reverse: fc.boolean(),
    anew: fc.integer({ max: 7, min: 0 }),
  });
  await fc.assert(
    fc.property(fc.array(event, { maxLength: 30 }), (events) => {
      const transfer = new SnapshotTransfer(9, 2, bytes);
      let assembly = new SnapshotAssembly();
      const plain = { lose: false, twice: false, reverse: false, anew: 1 };
      for (let i = 0; i < events.length + 40; i++) {
        const { lose, twice, reverse, anew } = events[i] ?? plain;
        if (anew === 0) assembly = new SnapshotAssembly();
        const sent = transfer.next();
        const arriving = [...(lose ? sent.slice(1) : sent), ...(twice ? sent : [])];
        for (const part of reverse ? arriving.reverse() : arriving) {
          const { offset, whole } = assembly.take(5, { ...about, ...part });
          if (whole) {
            expect(Buffer.compare(whole, bytes)).toBe(0);
            return;
          }
          transfer.acknowledged(offset);
        }
        transfer.probe();
      }
      throw new Error("it never arrived");
    }),
  );
});

test("RAFT-33: a different leader or snapshot restarts the assembly", () => {
  const assembly = new SnapshotAssembly();
  const part = { offset: 0, part: bytes.slice(0, 100) };
  expect(assembly.take(5, { ...about, ...part }).offset).toBe(100);
  expect(assembly.take(6, { ...about, ...part, offset: 100 }).offset).toBe(0);
  expect(assembly.take(6, { ...about, ...part }).offset).toBe(100);
  expect(assembly.take(6, { ...about, ...part, index: 10, offset: 100 }).offset).toBe(0);
});

test("RAFT-20: empty parts, parts beyond the declared size and oversized snapshots are dropped", () => {
  const assembly = new SnapshotAssembly();
  expect(assembly.take(5, { ...about, size: 10, offset: 0, part: bytes.slice(0, 11) })).toEqual({
    offset: 0,
    whole: null,
  });
  expect(assembly.take(5, { ...about, size: 0, offset: 0, part: new Uint8Array() })).toEqual({
    offset: 0,
    whole: null,
  });
  expect(assembly.take(5, { ...about, size: 2 ** 40, offset: 0, part: bytes.slice(0, 9) })).toEqual({
    offset: 0,
    whole: null,
  });
  expect(assembly.take(5, { ...about, size: 9, offset: 5, part: bytes.slice(0, 4) })).toEqual({
    offset: 0,
    whole: null,
  });
});
