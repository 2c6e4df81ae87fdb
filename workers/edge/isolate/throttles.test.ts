import { expect, test } from "vitest";
import { FIRST_REQUESTS } from "../../../hub-core/base/load/throttles.ts";
import { HeaderCopy } from "../../../lib/http/request-head.ts";
import { edgeThrottles } from "./throttles.ts";

const put = (token: string, path = "/api/state/k") => ({
  method: "PUT",
  url: `https://edge.example${path}`,
  headers: new HeaderCopy(new Map([["authorization", token]])),
});

test("LOAD-6: a hub that serves a fifth of a flood gets little more than that, and all again a second after it", () => {
  const throttles = edgeThrottles();
  const head = put("flood");
  const got = [0, 0, 0, 0];
  const queued = [] as number[];
  for (let now = 0; now < 4_000; now++) {
    if (queued.shift() !== undefined) throttles.answered(head, false, now);
    for (let i = 0; i < (now < 3_000 ? 5 : now % 2); i++) {
      const passes = throttles.admits(head, now);
      const second = Math.floor(now / 1_000);
      if (passes) got[second] = (got[second] ?? 0) + 1;
      if (passes && queued.length < 100) queued.push(now);
      else if (passes) throttles.answered(head, true, now);
    }
  }
  expect(got[2]).toBeGreaterThanOrEqual(1_000);
  expect(got[2]).toBeLessThan(1_150);
  expect(got[3]).toBe(500);
});

test("LOAD-6: two seconds after the hub's last refusal, a caller's bursts pass whole", () => {
  const throttles = edgeThrottles();
  throttles.answered(put("a"), true, 0);
  const passed = [700, 1_400, 2_100].map((now) => {
    const burst = Array.from({ length: 100 }).filter(() => throttles.admits(put("a"), now));
    for (const _ of burst) throttles.answered(put("a"), false, now);
    return burst.length;
  });
  expect(passed).toEqual([FIRST_REQUESTS, 20, 100]);
});

test("LOAD-2: a throttle holds back neither another token, nor another class, nor another cluster", () => {
  const throttles = edgeThrottles();
  const beat = (id: string) => put("a", `/api/clusters/${id}/heartbeat`);
  for (const head of [put("a"), beat("busy")]) throttles.answered(head, true, 0);
  const passes = [put("a"), beat("busy"), put("b"), { ...put("a"), method: "GET" }, beat("quiet")].map(
    (head) => Array.from({ length: 99 }).filter(() => throttles.admits(head, 0)).length,
  );
  expect(passes).toEqual([FIRST_REQUESTS, FIRST_REQUESTS, 99, 99, 99]);
});

test("LOAD-10: one refusal causes no others in a flow of 20 requests a second whose answers take 500 ms", () => {
  const throttles = edgeThrottles();
  throttles.answered(put("a"), true, 0);
  for (let now = 0; now < 3_000; now += 50) {
    expect(throttles.admits(put("a"), now)).toBe(true);
    if (now >= 500) throttles.answered(put("a"), false, now);
  }
});

test.each([
  ["POST", "/api/clusters"],
  ["GET", "/hubs/local-1/api/agent?lat=1&lon=2"],
])("LOAD-7: after one refusal of %s %s, 2,000 other clusters with the same token still pass", (method, path) => {
  const throttles = edgeThrottles();
  const head = { ...put("shared", path), method };
  throttles.answered(head, true, 0);
  expect(Array.from({ length: 2_000 }).filter(() => throttles.admits(head, 0))).toHaveLength(2_000);
});
