import { expect, test } from "vitest";
import { LeadershipReturn } from "./leadership-return.ts";

const ELECTION_MS = 1_000;

test("RAFT-46: the coordinator leads again after an uninterrupted healthy period", () => {
  const back = new LeadershipReturn("a", ELECTION_MS);
  back.leads("b", 0);
  expect(back.dueAt(true, 1_000)).toBe(6_000);
  expect(back.dueAt(true, 3_000)).toBe(6_000);
  expect(back.dueAt(false, 5_999)).toBe(Number.POSITIVE_INFINITY);
  expect(back.dueAt(true, 7_000)).toBe(12_000);
});

test("RAFT-67: each leadership of the coordinator that ends soon doubles the wait for the next, up to a bound", () => {
  const back = new LeadershipReturn("a", ELECTION_MS);
  const waits: number[] = [];
  let now = 0;
  for (let i = 0; i < 8; i++) {
    back.leads("a", now);
    now += 10_000;
    back.leads("b", now);
    waits.push(back.waitMs);
    now += back.waitMs;
  }
  expect(waits).toEqual([10_000, 20_000, 40_000, 80_000, 160_000, 160_000, 160_000, 160_000]);
});

test("RAFT-67: neither a stable leadership nor a leaderless period increases the wait", () => {
  const back = new LeadershipReturn("a", ELECTION_MS);
  back.leads("a", 0);
  back.leads("b", 1_000);
  expect(back.waitMs).toBe(10_000);
  back.leads("a", 20_000);
  back.leads(null, 30_000);
  back.leads("a", 31_000);
  back.leads("c", 120_000);
  expect(back.waitMs).toBe(5_000);
});
