import { expect, test } from "vitest";
import { runSeeds } from "./seeds.ts";

test("ROUTE-99: no copy outlives what it describes, in histories with rewinds, redeployments and wrong clocks", async () => {
  // Seed 7 has no `edge_freshness`. Histories with a large catalog take too long for this suite.
  const verdicts = await runSeeds([7, 62, 156]);
  expect(verdicts.flatMap(({ broken }) => broken.map(({ excerpt }) => excerpt))).toEqual([]);
  const faults = verdicts.map(({ timeline }) => timeline).join("\n");
  for (const fault of ["rewind", "redeployment", "clock error", "all hubs out"]) expect(faults).toContain(fault);
  for (const { answers } of verdicts) expect(answers).toBeGreaterThan(1_000);
}, 300_000);
