/** Bugs in load balancing, which each hub and edge computes independently from the same data. */
import type { Mutant } from "./mutant.ts";

const SCENARIO = [
  "--demand",
  "0.7",
  "--hubs",
  "6",
  "--regions",
  "5",
  "--minutes",
  "3",
  "--faults",
  "none",
  "--clusters",
  "1",
];

export const LOAD_MUTANTS: readonly Mutant[] = [
  {
    name: "sends all clients of a lost cluster to the next best",
    file: "hub-core/catalog/routing/shares.ts",
    find: "Math.min(room.rest, fitting(row))",
    replace: "Math.min(room.rest, Infinity / displaced)",
    scenario: SCENARIO,
    withinSeeds: 2,
  },
  {
    name: "forgets what a lost cluster carried",
    file: "hub-core/catalog/routing/shares.ts",
    find: "table.asked[row] !== 0) lost.set",
    replace: "table.asked[row] === -1) lost.set",
    scenario: SCENARIO,
    withinSeeds: 2,
  },
];
