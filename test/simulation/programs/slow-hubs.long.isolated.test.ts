import { expect, test } from "vitest";
import { federation } from "../topology.ts";
import { simulateSlowHubs } from "./slow-hubs.ts";

test("REG-173: while hubs are slow, no refused change takes effect, and no edge denies a new cluster", async () => {
  const options = { seed: 1, topology: federation(7, "responsive", 3), minutes: 0.25, faults: new Set<string>() };
  const { failure, histories } = await simulateSlowHubs(
    options,
    { ids: 80, instances: true, slow: true },
    "responsive",
  );
  expect([histories?.wrong, failure]).toEqual([[], null]);
  expect(histories?.calls.acknowledged).toBeGreaterThan(200);
}, 120_000);
