import { expect, test } from "vitest";
import { Disk } from "./disk.ts";
import { Processor } from "./processor.ts";

test("on a busy machine events are handled one after the other, and the queue is bounded", () => {
  const processor = new Processor();
  expect(processor.queue(0)).toBe(0);
  processor.eventMs = 10;
  expect([processor.queue(0), processor.queue(0), processor.queue(5)]).toEqual([10, 20, 25]);
  expect(processor.queue(1_000)).toBe(10);
  const waits = Array.from({ length: 100 }, () => processor.queue(1_000));
  expect(Math.max(...waits)).toBe(400);
  processor.eventMs = 0;
  // Events that are already queued are handled first.
  expect([processor.queue(1_100), processor.queue(1_400)]).toEqual([300, 0]);
});

test("what a hub sends leaves once all its writes before are durable, in order", () => {
  const disk = new Disk();
  expect(disk.departure(0, true)).toBe(0);
  disk.writeMs = 100;
  expect(disk.departure(10, false)).toBeLessThanOrEqual(10);
  expect([disk.departure(10, true), disk.departure(20, false), disk.departure(30, true)]).toEqual([110, 110, 130]);
  disk.writeMs = 0;
  expect([disk.departure(40, true), disk.departure(200, false)]).toEqual([130, 130]);
});
