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
    file: "hub-core/catalog/routing/spill.ts",
    find: "if (drawOf(table, row, key.hash ^ TAKES) * looking <= room)",
    replace: "if (room <= looking + room)",
    scenario: SCENARIO,
    withinSeeds: 2,
  },
  {
    name: "forgets what a lost cluster carried",
    file: "hub-core/catalog/routing/spill.ts",
    find: "if (reason !== null && asked > 0) {",
    replace: "if (reason !== null && asked < 0) {",
    scenario: SCENARIO,
    withinSeeds: 2,
  },
];
