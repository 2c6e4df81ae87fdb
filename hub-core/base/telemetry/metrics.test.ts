import { expect, test } from "vitest";
import { Metrics } from "./metrics.ts";

const GLOBAL = { group: "global" };

test("counts continue across a restart, and value() reports only the current run", () => {
  const before = new Metrics();
  before.count("membership_failures_total", 2, GLOBAL);
  before.observe("gossip_message_latency_seconds", 0.004, GLOBAL);
  const after = new Metrics();
  after.absorb(JSON.parse(JSON.stringify(before.counts())));
  after.count("membership_failures_total", 1, GLOBAL);
  after.observe("gossip_message_latency_seconds", 1, GLOBAL);
  expect(after.counters()).toEqual([{ name: "membership_failures_total", labels: GLOBAL, value: 3 }]);
  expect(after.histograms()[0]).toMatchObject({ count: 2, sum: 1.004 });
  expect(after.value("membership_failures_total", GLOBAL)).toBe(1);
});

test("metrics unknown to this build are skipped when counts are merged", () => {
  const metrics = new Metrics();
  metrics.absorb({
    counters: [
      ["a_metric_of_tomorrow_total", {}, 5],
      ["federation_links_open", {}, 5],
    ],
    histograms: [["gossip_message_latency_seconds", GLOBAL, [1, 2, 3], 6]],
  });
  expect(metrics.counts()).toEqual({ counters: [], histograms: [] });
});

test("past the limit of series new ones are folded away, and that is counted", () => {
  const metrics = new Metrics();
  for (let i = 0; i < 2_001; i++) metrics.count("membership_failures_total", 1, { group: `g${i}` });
  expect(metrics.counters()).toHaveLength(2_001);
  expect(metrics.counters().at(-1)).toEqual({ name: "federation_metric_series_folded_total", labels: {}, value: 1 });
});

test("take() returns each increment once, and counting continues", () => {
  const isolate = new Metrics();
  const hub = new Metrics();
  const failed = isolate.counter("membership_failures_total", GLOBAL);
  for (let i = 1; i <= 3; i++) {
    failed();
    isolate.observe("gossip_message_latency_seconds", 1, GLOBAL);
    hub.absorb(isolate.take());
    expect(isolate.take()).toEqual({ counters: [], histograms: [] });
    expect(hub.counters()).toMatchObject([{ value: i }]);
    expect(hub.histograms()).toMatchObject([{ count: i, sum: i }]);
  }
});
