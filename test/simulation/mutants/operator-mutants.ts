/** Bugs that let an ordinary action of an operator undo a safe decision. */
import type { Mutant } from "./mutant.ts";

const SMALL = "--operator --hubs 3 --regions 2 --clusters 0 --clients 0 --state-writes 1 --faults none --minutes 1";
const acting = (actions: string): string[] => [...SMALL.split(" "), "--actions", actions];

export const OPERATOR_MUTANTS: readonly Mutant[] = [
  {
    name: "forgets the active cluster of a renamed service",
    file: "hub-core/sites/apply/plan.ts",
    find: "...decisionWrites(hub, namespace, judgement, now),",
    replace: "",
    scenario: acting("promote,rename-service,backup"),
    withinSeeds: 4,
  },
  {
    name: "lets an edit send requests to a standby",
    file: "hub-core/sites/apply/holds.ts",
    find: 'if (mark.role === "standby") return hold !== "standby";',
    replace: 'if (mark.role === "standby") return false;',
    scenario: acting("drop-failover"),
    withinSeeds: 2,
  },
  {
    name: "lets a rename end a drain",
    file: "hub-core/sites/apply/holds.ts",
    find: 'isWithdrawn(record) ? "drained" : null,',
    replace: "null,",
    scenario: acting("drain,undrain,rename-clusters"),
    withinSeeds: 6,
  },
  {
    name: "lets a rename bring back a version that has lost its canary",
    file: "hub-core/sites/apply/holds.ts",
    find: "return canary === null && (serves || hold === null);",
    replace: "return false;",
    scenario: acting("canary,rename-service"),
    withinSeeds: 4,
  },
  {
    name: "returns to the replaced version after a hotfix",
    file: "hub-core/catalog/routing/router.ts",
    find: "fallbacksOf(question.side.arms)",
    replace: "[]",
    scenario: acting("canary,hotfix"),
    withinSeeds: 4,
  },
  {
    name: "clears a canary in the middle of an apply",
    file: "hub-core/sites/canary/canaries.ts",
    find: "this.#o.declaredVersions(run)",
    replace: "[]",
    scenario: acting("canary,exchange-ids,remove-or-add-cluster"),
    withinSeeds: 20,
  },
  {
    name: "removes a host without a warning",
    file: "hub-core/sites/apply/risks.ts",
    find: "droppedHosts: hostsIn(dropped),",
    replace: "droppedHosts: [],",
    scenario: acting("mistype-host"),
    withinSeeds: 2,
  },
  {
    name: "promotes a standby whose agent is the first to return after an outage",
    file: "hub-core/sites/active/active-clusters.ts",
    find: "excusedUntil: progress.silence.excusedUntil,",
    replace: "excusedUntil: 0,",
    scenario: acting("restart-hubs"),
    withinSeeds: 40,
  },
  {
    name: "returns to the primary of an old backup",
    file: "hub-core/sites/active/decision.ts",
    find: "knowsBetter(present, saved, hasReached))",
    replace: "false)",
    scenario: acting("promote,restore,reorder,rollback,drain,undrain"),
    withinSeeds: 20,
  },
  {
    name: "restores a finished canary as cleared",
    file: "hub-core/sites/canary/restore.ts",
    find: "{ ...saved, changedAt:",
    replace: '{ ...saved, state: "cleared", changedAt:',
    scenario: acting("canary"),
    withinSeeds: 6,
  },
];
