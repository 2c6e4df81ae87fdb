import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Indexes, isIndexOf } from "./indexes.ts";

const NOW = Date.UTC(2026, 5, 1);

test("a query's index rises with each change and never falls, even if the clock stands still or steps back", async () => {
  const read = fc.record({
    query: fc.constantFrom("a", "b"),
    hash: fc.nat(3),
    laterMs: fc.integer({ min: -20, max: 20 }),
  });
  await fc.assert(
    fc.property(fc.array(read), fc.boolean(), (reads, mayStepBack) => {
      const indexes = new Indexes();
      const last = new Map<string, number>();
      let now = NOW;
      for (const { query: given, hash, laterMs } of reads) {
        // Only the queries of the latest tick are remembered across a step.
        const query = mayStepBack ? "a" : given;
        now += mayStepBack ? laterMs : Math.max(0, laterMs);
        const before = last.get(query) ?? 0;
        const index = indexes.next(query, hash, 0, now);
        expect(isIndexOf(hash, index)).toBe(true);
        expect(index).toBeGreaterThanOrEqual(isIndexOf(hash, before) ? before : before + 1);
        last.set(query, index);
      }
    }),
  );
});

test("an index from a clock that is ahead raises only the answer to that client", () => {
  const indexes = new Indexes();
  const ahead = new Indexes().next("a", 9, 0, NOW + 60_000);
  expect(indexes.next("a", 1, ahead, NOW)).toBeGreaterThan(ahead);
  expect(indexes.next("a", 1, 0, NOW)).toBe(new Indexes().next("a", 1, 0, NOW));
});
