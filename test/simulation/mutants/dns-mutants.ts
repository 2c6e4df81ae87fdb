/** Bugs in failover by DNS. */
import type { Mutant } from "./mutant.ts";

const under = (faults: string): string[] =>
  `--dns --hubs 4 --regions 3 --clients 0 --clusters 0 --minutes 4 --exactly --faults ${faults}`.split(" ");

export const DNS_MUTANTS: readonly Mutant[] = [
  {
    name: "removes an address that one region cannot reach",
    file: "hub-core/sites/dns/decision.ts",
    find: "if (failing.length >= needed)",
    replace: "if (failing.length >= 1)",
    scenario: under("none"),
    withinSeeds: 12,
  },
  {
    name: "changes DNS while it is cut off",
    file: "hub-core/sites/dns/roll-call.ts",
    find: "<= VALID_FOR_MS)) >= needed",
    replace: "<= VALID_FOR_MS)) >= 0",
    scenario: under("partition --profile economy"),
    withinSeeds: 12,
  },
];
