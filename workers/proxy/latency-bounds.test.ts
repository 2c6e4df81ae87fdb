import { expect, test } from "vitest";
import { LatencyBounds } from "./latency-bounds.ts";

test("the fastest response time is reported once a minute, for clusters with enough samples", () => {
  const latencyBounds = new LatencyBounds();
  const told = [];
  for (let second = 0; second <= 60; second++) {
    told.push(...latencyBounds.answered("near", 30 + ((second * 7) % 11), second * 1_000));
    if (second < 5) told.push(...latencyBounds.answered("rare", 5, second * 1_000));
  }
  expect(told).toEqual([{ to: "near", rttMs: 30 }]);
  expect(latencyBounds.answered("near", 0, 3_600_000)).toEqual([]);
});

test("the number of reported clusters is bounded", () => {
  const latencyBounds = new LatencyBounds();
  for (let i = 0; i < 2_000; i++) latencyBounds.answered(`c${i % 200}`, 10, 0);
  expect(latencyBounds.answered("c0", 10, 60_000).length).toBe(64);
});
