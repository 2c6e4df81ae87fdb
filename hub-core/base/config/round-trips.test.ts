import { expect, test } from "vitest";
import { roundTripMs } from "./round-trips.ts";

const region = (id: string, latitude: number, longitude: number) => ({
  ...{ id, coordinates: { latitude, longitude } },
  ...{ locationHint: null, jurisdiction: null, url: null },
});
const regions = [region("dublin", 53.35, -6.26), region("ashburn", 39.04, -77.49), region("sydney", -33.87, 151.21)];

test("a written round trip counts in both directions", () => {
  const latency = [{ between: ["ashburn", "dublin"], rttMs: 500 }] as const;
  expect(roundTripMs({ regions, latency }, "dublin", "ashburn")).toBe(500);
  expect(roundTripMs({ regions, latency }, "ashburn", "dublin")).toBe(500);
});

test("a round trip that is not written follows from the places, and is the same in both directions", () => {
  const federation = { regions, latency: [] };
  // Measured between cloud regions there: about 70 ms and 200 ms.
  const near = roundTripMs(federation, "dublin", "ashburn");
  expect(near).toBeGreaterThan(55);
  expect(near).toBeLessThan(100);
  expect(roundTripMs(federation, "ashburn", "dublin")).toBe(near);
  const far = roundTripMs(federation, "sydney", "ashburn");
  expect(far).toBeGreaterThan(160);
  expect(far).toBeLessThan(290);
});

test("two regions in one place are a few milliseconds apart", () => {
  const twins = [region("a", 52.5, 13.4), region("b", 52.5, 13.4)];
  expect(roundTripMs({ regions: twins, latency: [] }, "a", "b")).toBeLessThan(10);
});
