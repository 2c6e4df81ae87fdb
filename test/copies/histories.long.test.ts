import { expect, test } from "vitest";
import { runSeeds } from "./seeds.ts";

test("ROUTE-99: no copy outlives what it describes, in histories with rewinds, redeployments and wrong clocks", async () => {
  // Seed 70 has a large catalog, and no `edge_freshness`.
  const verdicts = await runSeeds([1, 62, 70, 156]);
  expect(verdicts.flatMap(({ broken }) => broken.map(({ excerpt }) => excerpt))).toEqual([]);
  const faults = verdicts.map(({ timeline }) => timeline).join("\n");
  for (const fault of ["rewind", "redeployment", "clock error", "all hubs out"]) expect(faults).toContain(fault);
  for (const { answers } of verdicts) expect(answers).toBeGreaterThan(1_000);
}, 180_000);
