import { expect, test } from "vitest";
import { RESTING_RTT_SPACING_MS, RoundTrip, RTT_SPACING_MS, shouldPublishRtt } from "./round-trip.ts";

test("REG-48: queueing delay is not published", () => {
  const trip = new RoundTrip(null);
  for (const sample of [10, 60, 11, 95, 10, 10.5, 240, 11]) trip.sample(sample);
  expect(trip.baseMs).toBe(10);
  for (let i = 0; i < 12; i++) trip.sample(50);
  expect(trip.baseMs).toBeLessThan(12);
  for (let i = 0; i < 4; i++) trip.sample(50);
  expect(trip.baseMs).toBe(50);
});

test("REG-48: the first few samples give no estimate", () => {
  const trip = new RoundTrip(null);
  for (const sample of [342, 39, 12]) {
    trip.sample(sample);
    expect(trip.baseMs).toBeNull();
  }
  trip.sample(20);
  expect(trip.baseMs).toBe(12);
});

test("REG-48: an earlier estimate overrides slow samples after a restart", () => {
  const trip = new RoundTrip(1);
  for (let i = 0; i < 15; i++) {
    trip.sample(342 - i);
    expect(trip.baseMs).toBe(1);
  }
  trip.sample(300);
  expect(trip.baseMs).toBe(300);
});

test("REG-48: a decrease is published immediately, and increases are rate-limited", () => {
  expect(shouldPublishRtt(null, 10, 0, 0, false)).toBe(true);
  expect(shouldPublishRtt(30, 10, 0, 1, false)).toBe(true);
  expect(shouldPublishRtt(10, 30, 0, RTT_SPACING_MS - 1, false)).toBe(false);
  expect(shouldPublishRtt(10, 30, 0, RTT_SPACING_MS, false)).toBe(true);
  expect(shouldPublishRtt(10, 11.9, 0, RTT_SPACING_MS, false)).toBe(false);
  expect(shouldPublishRtt(200, 230, 0, RTT_SPACING_MS, false)).toBe(false);
  expect(shouldPublishRtt(200, 170, 0, RTT_SPACING_MS, false)).toBe(false);
  expect(shouldPublishRtt(10, null, 0, RTT_SPACING_MS, false)).toBe(false);
});

test("REG-48: hibernating hubs rate-limit all changes except the first estimate", () => {
  expect(shouldPublishRtt(null, 10, 0, 0, true)).toBe(true);
  expect(shouldPublishRtt(30, 10, 0, RESTING_RTT_SPACING_MS - 1, true)).toBe(false);
  expect(shouldPublishRtt(30, 10, 0, RESTING_RTT_SPACING_MS, true)).toBe(true);
});
