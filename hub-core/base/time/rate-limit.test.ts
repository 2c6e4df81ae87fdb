import { expect, test } from "vitest";
import { MAX_CALLERS, RateLimit } from "./rate-limit.ts";

const limit = () => new RateLimit({ perSecond: () => 10, burstMs: 2_000 });
const taken = (of: RateLimit, caller: string, now: number, times: number): number =>
  Array.from({ length: times }, () => of.take(caller, now)).filter((free) => free === null).length;

test("HUB-12: a caller gets exactly its burst and then its rate of writes, whatever other callers do", () => {
  const of = limit();
  expect(taken(of, "a", 0, 100)).toBe(20);
  expect(taken(of, "b", 0, 5)).toBe(5);
  expect(taken(of, "a", 1_000, 100)).toBe(10);
  // In all that time no more than burst + rate × time.
  let all = 0;
  for (let now = 1_050; now <= 61_000; now += 50) all += taken(of, "a", now, 3);
  expect(all).toBe(600);
});

test("HUB-12: a rejected caller gets the exact time of its next token", () => {
  const of = limit();
  taken(of, "a", 0, 20);
  const free = of.take("a", 30) as number;
  expect(free).toBe(100);
  expect(of.take("a", free - 1)).toBe(free);
  expect(of.take("a", free)).toBeNull();
});

test("HUB-12: beyond the caller limit, the least recently seen caller is evicted", () => {
  const of = limit();
  taken(of, "busy", 0, 20);
  for (let i = 0; i < MAX_CALLERS - 1; i++) of.take(`c${i}`, 0);
  expect(of.take("busy", 0)).not.toBeNull();
  expect(of.used(0)).toBe(1);
  taken(of, "c0", 0, 20);
  for (const late of ["x", "y", "z"]) of.take(late, 0);
  expect(of.take("busy", 0)).not.toBeNull();
  for (let i = 0; i < MAX_CALLERS; i++) of.take(`d${i}`, 0);
  expect(of.take("busy", 0)).toBeNull();
});
