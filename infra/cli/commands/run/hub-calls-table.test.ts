import { expect, test } from "vitest";
import { oneRegion } from "../../../../test/bench/isolates/federation.ts";
import { deployable } from "../../../deploy/deployable.ts";
import { planOf } from "../../../deploy/plan.ts";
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

test("LEAN-1: a lean hub takes heartbeats, but neither syncs nor other calls", () => {
  const file = JSON.parse(oneRegion(2 + 10).file);
  file.regions.push({ id: "west", coordinates: { latitude: 0, longitude: 9 } });
  file.hubs.push({ id: "hub-west", region: "west", hub_tier: "regional", parent_hub: "hub-0" });
  const traffic = { profiles: [], rps: 4_000, isolates: 2_000, hubRps: 400, heartbeatRps: 100, scrapeInterval: 0 };
  const plan = planOf(deployable(JSON.stringify(file), "large.yaml"), {}, traffic);
  const east = plan.hub_calls.filter(({ region }) => region === "east");
  const calls = east.map(({ calls_per_second }) => Math.round(calls_per_second)).sort((a, b) => b - a);
  expect(calls).toEqual([355, 355, 250, 250, ...Array(8).fill(5)]);
  expect(hubCallLines(plan).join(" ").replace(/\s+/g, " ")).toContain(
    "region east needs 5 hubs for 2000 busy isolates, and has 4. Add regions, or up to 8 local hubs",
  );
});
