import { expect, test } from "vitest";
import type { Target } from "../proxy/candidates.ts";
import { Sampler } from "./sampler.ts";

const TARGET = { cluster_id: "a", url: "http://a.example" } as Target;
const times = (count: number, passes: (at: number) => boolean): number =>
  Array.from({ length: count }, (_, at) => at).filter(passes).length;

test("PASSIVE-11: one isolate admits exactly the share of its requests", () => {
  const sampler = new Sampler();
  expect([0, 0.25, 1].map((share) => times(400, () => sampler.admits("a", share)))).toEqual([0, 100, 400]);
});

test("PASSIVE-11: many isolates with one request each admit about that share together", () => {
  expect(Math.abs(times(10_000, () => new Sampler().admits("a", 0.25)) - 2_500)).toBeLessThan(300);
});

test("a busy isolate makes one trial a second, whatever their share is", () => {
  const sampler = new Sampler();
  expect(times(1_000, (at) => sampler.takesTrial("a", 10 * at))).toBe(11);
});

test("one visitor leaves half of the samples to the others", () => {
  const sampler = new Sampler();
  expect(times(10_000, (at) => sampler.takes("a", "the same", 1_000 + 10 * at))).toBe(200);
  expect(sampler.takes("a", "another", 101_000)).toBe(true);
});

test("PASSIVE-10: an endpoint has its turn with every fourth request, and at once after it has served one", () => {
  const sampler = new Sampler();
  const turns = Array.from({ length: 8 }, (_, second) => sampler.hasTurn(TARGET, 1_000 * second));
  expect(turns).toEqual([false, false, false, true, false, false, false, true]);
  sampler.notePassedTrial(TARGET);
  expect(sampler.hasTurn(TARGET, 8_000)).toBe(true);
});
