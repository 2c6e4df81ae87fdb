import { expect, test } from "vitest";
import { HEAP_CHECK_MS, HeapWatch } from "./heap.ts";

const MIB = 2 ** 20;

function watching(mib: { live: number; garbage: number; buffers: number }): { watch: HeapWatch; calls: boolean[] } {
  const calls: boolean[] = [];
  const watch = new HeapWatch((collect) => {
    calls.push(collect);
    return {
      total_live_bytes: 999 * MIB,
      old_space_live_bytes: (mib.live + (collect ? 0 : mib.garbage)) * MIB,
      amount_of_external_allocated_memory: mib.buffers * MIB,
    };
  });
  watch.excess(0);
  return { watch, calls };
}

test.each([
  ["a small heap causes no collection", { live: 100, garbage: 20, buffers: 8 }, null, [false]],
  ["garbage does not count", { live: 100, garbage: 50, buffers: 0 }, null, [false, true]],
  ["buffers count", { live: 100, garbage: 50, buffers: 29 }, 129 * MIB, [false, true]],
])("%s", (_, mib, excess, expected) => {
  const { watch, calls } = watching(mib);
  expect(watch.excess(HEAP_CHECK_MS)).toBe(excess);
  expect(calls).toEqual(expected);
});

test("the heap is read once in each interval", () => {
  const { watch, calls } = watching({ live: 1, garbage: 0, buffers: 0 });
  for (let now = 0; now <= 3 * HEAP_CHECK_MS; now += 100) watch.excess(now);
  expect(calls).toHaveLength(3);
});
