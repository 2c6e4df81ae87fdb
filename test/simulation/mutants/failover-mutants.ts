/** Bugs in coordinator failover and in the coordinator's return. */
import type { Mutant } from "./mutant.ts";

const lost = (...more: string[]): string[] => [
  "--hubs",
  "9",
  "--minutes",
  "5",
  "--exactly",
  "--faults",
  ["coordinator-loss", ...more].join(),
];

export const FAILOVER_MUTANTS: readonly Mutant[] = [
  {
    name: "stands in for its parent for good",
    file: "hub-core/hub/acting-coordinator.ts",
    find: "if (isOver) this.#leave(place, ctx);",
    replace: "if (isOver && now < 0) this.#leave(place, ctx);",
    scenario: lost(),
    withinSeeds: 4,
  },
  {
    name: "brings nothing of its region up as a stand-in",
    file: "hub-core/catalog/registry/merged/store-view.ts",
    find: 'boolean => provenance(origin) === "own-region";',
    replace: 'boolean => provenance(origin) === "unknown";',
    scenario: lost(),
    withinSeeds: 6,
  },
  {
    name: "stands in and tells nobody",
    file: "hub-core/hub/acting-coordinator.ts",
    find: "leads.filter((each) => standing(each) || this.#place?.inService === true),",
    replace: "leads.filter((each) => standing(each) || this.#place === undefined),",
    scenario: lost(),
    withinSeeds: 4,
  },
  {
    name: "says nothing of the hubs that it speaks for as a stand-in",
    file: "hub-core/catalog/registry/handover/hub-state-publisher.ts",
    find: "for (const sibling of directory.childrenOf(parent)) subjects.add(sibling);",
    replace: "if (directory.isMember(parent)) subjects.delete(parent);",
    scenario: lost("silent-death"),
    withinSeeds: 12,
  },
  {
    name: "takes who left the group above for gone altogether",
    file: "hub-core/catalog/registry/merged/hub-directory.ts",
    find: 'known.guest = state === "left" ? null : { identity, incarnation, state };',
    replace: "known.member = { identity, incarnation, state };",
    scenario: lost(),
    withinSeeds: 6,
  },
];
