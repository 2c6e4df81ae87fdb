import { expect, test } from "vitest";
import { answered } from "../../base/problem.ts";
import { FEW, type PendingRequest, PendingRequests } from "./pending-requests.ts";

test("LOAD-2: each flooding caller takes half of the free places, and gets them back when its requests end", () => {
  const pending = new PendingRequests<PendingRequest>();
  let id = 0;
  const flood = (name: string): number => {
    const request = { sender: { name, askedAt: 0 }, deadline: 0, finish: () => undefined };
    const before = pending.size;
    while (pending.hasRoomFor(request, 64)) pending.add(++id, request);
    return pending.size - before;
  };
  expect(["a", "b", "c"].map(flood)).toEqual([64, 32, 16]);
  pending.expire(0, () => answered(null));
  expect(flood("c")).toBe(64);
});

/** For 5 s, a flood of 2,000 requests a second and a modest caller ask a group that completes one every `everyMs`. */
function overload(everyMs: number) {
  const pending = new PendingRequests<PendingRequest>();
  const result = { worstMs: 0, flood: 0, modest: 0, most: 0 };
  let clock = 0;
  let id = 0;
  for (let now = 10_000; now < 15_000; now++) {
    clock = now;
    for (const name of now % 50 === 0 ? (["flood", "flood", "modest"] as const) : (["flood", "flood"] as const)) {
      const askedAt = now;
      const finish = () => {
        result.worstMs = Math.max(result.worstMs, clock - askedAt);
      };
      const request = { sender: { name, askedAt }, deadline: Infinity, finish };
      if (pending.hasRoomFor(request, 1_024)) pending.add(++id, request);
      else result[name] += 1;
    }
    if (now % everyMs === 0) pending.settle(pending.keys().next().value as number, answered(null));
    result.most = Math.max(result.most, pending.size);
  }
  return result;
}

test("LOAD-3: a slow group refuses the flood before its requests wait long", () => {
  const { worstMs, modest } = overload(2);
  expect(worstMs).toBeLessThan(1_100);
  expect(modest).toBe(0);
});

test("a group without a leader keeps all requests up to the limit", () => {
  expect(overload(Infinity).most).toBeGreaterThan(4 * FEW);
});
