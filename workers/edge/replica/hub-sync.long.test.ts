/** How often isolates call their hubs. */
import { expect, test } from "vitest";
import { refused } from "../../../hub-core/base/problem.ts";
import { hubCalls } from "../../../infra/deploy/bill/hub-calls.ts";
import type { Observed } from "../../../test/bench/isolates/fleet.ts";
import { median, quantile } from "../../../test/bench/table.ts";
import { isolateOf } from "../app.test-helper.ts";
import { HubChoice } from "./hub-choice.ts";
import { Region, useVirtualTime } from "./region.test-helper.ts";

const busiestSecond = ({ calls }: Observed): number => Math.max(...Object.values(calls).flat());

useVirtualTime();

test("ROUTE-80: 1,000 busy isolates call no hub 300 times a second, and receive a change within 1 s (median) and 3 s (p99)", async () => {
  const region = new Region(3, 1_000);
  await region.run(8);
  region.register("second");
  const [delays, observed] = await Promise.all([region.fleet.delaysUntil("second", 3_000), region.run(3)]);
  expect(observed.statuses).toEqual({ 200: 3_000 });
  expect(busiestSecond(observed)).toBeLessThan(300);
  expect(delays.filter(Number.isFinite)).toHaveLength(1_000);
  expect(median(delays)).toBeLessThan(1_000);
  expect(quantile(delays, 0.99)).toBeLessThan(3_000);
  // The model of `mpreg plan` agrees within 5 %.
  for (const { hub, calls_per_second } of hubCalls(isolateOf(region.env).deployment.federation, {
    rps: 1_000,
    isolates: 1_000,
  }))
    expect(median(observed.calls[hub] ?? []) / calls_per_second).toBeCloseTo(1, 1);
}, 120_000);

test("ROUTE-80: no hub gets 300 calls a second while 50 isolates start each second", async () => {
  const observed = await new Region(3, 1_000).run(10, { rampMs: 20_000 });
  expect(Object.keys(observed.statuses)).toEqual(["200"]);
  expect(busiestSecond(observed)).toBeLessThan(300);
}, 120_000);

test("a new isolate makes one call, and decides its first routes itself", async () => {
  const region = new Region(3, 1);
  expect(await region.run(0.2, { rps: 50 })).toEqual({ calls: { "hub-0": [1] }, statuses: { 200: 10 } });
});

test("a busy isolate calls one hub four times a second, and stops after it has reported everything", async () => {
  const region = new Region(3, 1);
  await region.run(1, { rps: 50 });
  expect((await region.run(3, { rps: 50 })).calls).toEqual({ "hub-0": [4, 4, 4] });
  await region.run(1, { rps: 0 });
  expect(region.requestsCounted).toBe(200);
  expect((await region.run(5, { rps: 0 })).calls).toEqual({});
});

test("changes, metrics and decisions still arrive if the hub has left", async () => {
  const region = new Region(3, 1);
  const decisions = (): number => [...region.world.hubs.values()].reduce((sum, { decided }) => sum + decided.size, 0);
  await region.run(1, { rps: 50 });
  region.intercept = (hub) => (hub === "hub-0" ? refused(503, "hub_left", "") : null);
  region.register("second");
  const [delays] = await Promise.all([region.fleet.delaysUntil("second", 1_000), region.run(2, { rps: 50 })]);
  await region.run(1, { rps: 0 });
  expect(delays.filter(Number.isFinite)).toHaveLength(1);
  expect(region.requestsCounted).toBe(150);
  expect(decisions()).toBeGreaterThan(130);
});

test("ROUTE-80: the isolates of a failed hub spread over the others, and return within 45 s", () => {
  const choices = Array.from({ length: 900 }, () => new HubChoice(["a", "b", "c"]));
  const shareOf = (hub: string): number => choices.filter(({ candidates }) => candidates[0] === hub).length / 900;
  for (const choice of choices) {
    choice.spread(0);
    choice.answeredBy(choice.candidates.find((hub) => hub !== "a") as string);
    choice.spread(1_000);
  }
  expect(shareOf("a")).toBe(0);
  expect(shareOf("b")).toBeCloseTo(1 / 2, 1);
  for (const choice of choices) choice.spread(45_000);
  expect(shareOf("a")).toBeCloseTo(1 / 3, 1);
});
