import { expect, test } from "vitest";
import { oneRegion } from "../../../test/bench/isolates/federation.ts";
import { deployable } from "../../deploy/deployable.ts";
import { planOf } from "../../deploy/plan.ts";
import { hubCallLines } from "./hub-calls-table.ts";

test.each([
  [2, 800, null],
  [2, 1_000, "warning: region east needs 3 hubs for 1000 busy isolates, and has 2"],
  [3, 1_000, null],
  [3, 5_000, "warning: region east needs 13 hubs for 5000 busy isolates, and has 3"],
])("plan says whether %i hubs are too few for %i isolates", (hubs, isolates, warning) => {
  const traffic = { profiles: [], rps: isolates, isolates, scrapeInterval: 0 };
  const lines = hubCallLines(planOf(deployable(oneRegion(hubs).file, "east.yaml"), {}, traffic));
  expect(/warning: [^.]*/.exec(lines.join("\n"))?.[0] ?? null).toBe(warning);
});
