import { expect, test } from "vitest";
import { federation } from "../topology.ts";
import { simulateSlowHubs } from "./slow-hubs.ts";

// Three drains of this seed took effect despite a 404, while the edge sent an accepted drain on to the next hub.
test("REG-173: while hubs are slow, no refused change takes effect, and no edge denies a new cluster", async () => {
  const options = { seed: 1, topology: federation(7, "responsive", 3), minutes: 0.5, faults: new Set<string>() };
  const { failure, histories } = await simulateSlowHubs(
    options,
    { ids: 150, instances: true, slow: true },
    "responsive",
  );
  expect([histories?.wrong, failure]).toEqual([[], null]);
  expect(histories?.calls.acknowledged).toBeGreaterThan(400);
}, 120_000);
