import { expect, test } from "vitest";
import { Ways } from "./ways.ts";

test("the fastest response time is reported once a minute, for clusters with enough samples", () => {
  const ways = new Ways();
  const told = [];
  for (let second = 0; second <= 60; second++) {
    told.push(...ways.answered("near", 30 + ((second * 7) % 11), second * 1_000));
    if (second < 5) told.push(...ways.answered("rare", 5, second * 1_000));
  }
  expect(told).toEqual([{ to: "near", rttMs: 30 }]);
  expect(ways.answered("near", 0, 3_600_000)).toEqual([]);
});

test("the number of reported clusters is bounded", () => {
  const ways = new Ways();
  for (let i = 0; i < 2_000; i++) ways.answered(`c${i % 200}`, 10, 0);
  expect(ways.answered("c0", 10, 60_000).length).toBe(64);
});
