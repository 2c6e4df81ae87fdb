import * as fc from "fast-check";
import { expect, test } from "vitest";
import { packBatch, ReorderBuffer, unpackBatch } from "./batch.ts";

const frames = fc.array(fc.uint8Array({ minLength: 1, maxLength: 40 }), { maxLength: 5 });

test("what is packed comes out as it went in", async () => {
  await fc.assert(
    fc.property(fc.nat(), frames, (number, each) => {
      const sent = { number, frames: each.map((frame) => Uint8Array.from(frame)) };
      expect(unpackBatch(packBatch(sent).buffer)).toEqual(sent);
    }),
  );
});

test("a truncated or malformed body is rejected", () => {
  const whole = packBatch({ number: 1, frames: [Uint8Array.of(1, 2, 3), Uint8Array.of(4)] });
  for (const cut of [0, 3, 5, 9, whole.length - 1]) expect(unpackBatch(whole.buffer.slice(0, cut))).toBeNull();
  expect(unpackBatch(Uint8Array.from('{"kind":"hello"}', (c) => c.charCodeAt(0)).buffer)).toBeNull();
  expect(unpackBatch(packBatch({ number: 0, frames: [new Uint8Array(0)] }).buffer)).toBeNull();
});

const letter = (number: number, isLast = false) => ({ batch: { number, frames: [Uint8Array.of(number)] }, isLast });
const heard = (buffer: ReorderBuffer, number: number) => buffer.take(letter(number))?.map(([first]) => first);

test("batches are delivered in order and duplicates are dropped", () => {
  const buffer = new ReorderBuffer(1_000);
  expect(heard(buffer, 1)).toEqual([]);
  expect(heard(buffer, 1)).toEqual([]);
  expect(heard(buffer, 0)).toEqual([0, 1]);
  expect(heard(buffer, 1)).toEqual([]);
  expect(heard(buffer, 2)).toEqual([2]);
});

test("a final batch that arrives early does not end the link yet", () => {
  const buffer = new ReorderBuffer(1_000);
  buffer.take(letter(1, true));
  expect(buffer.isOver).toBe(false);
  expect(heard(buffer, 0)).toEqual([0, 1]);
  expect(buffer.isOver).toBe(true);
});

test("the reorder buffer is bounded, even for empty batches", () => {
  const empty = (number: number) => ({ batch: { number, frames: [] }, isLast: false });
  const buffer = new ReorderBuffer(1_000);
  const taken = Array.from({ length: 8 }, (_, i) => buffer.take(empty(i + 1)));
  expect(taken).toEqual([...Array(7).fill([]), null]);
});
