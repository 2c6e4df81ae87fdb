/** Bugs that lose a decision about a cluster, or apply it to the wrong registration. */
import type { Mutant } from "./mutant.ts";

const MERGE = "hub-core/catalog/registry/model/merge.ts";
const RECOVERY = "hub-core/catalog/registry/owned/log-recovery.ts";
const LOST_DISKS = ["--hubs", "4", "--regions", "1", "--exactly", "--every", "6", "--faults", "storage-loss"];

export const CATALOG_MUTANTS: readonly Mutant[] = [
  {
    name: "lets an adoption outbid a removal",
    file: MERGE,
    find: 'c.registration, c.kind === "removed", c.declaredIn, c.incarnation,',
    replace: 'c.kind !== "removed", c.registration, c.declaredIn, c.incarnation,',
    scenario: ["--hubs", "9", "--minutes", "2", "--exactly", "--faults", "isolation,silent-death"],
    withinSeeds: 12,
  },
  {
    name: "lets a change of owner outrank a later registration",
    file: MERGE,
    find: 'c.registration, c.kind === "removed", c.declaredIn, c.incarnation,',
    replace: 'c.incarnation, c.registration, c.kind === "removed", c.declaredIn,',
    scenario: ["--histories"],
    withinSeeds: 2,
  },
  {
    name: "gives a cluster up to an adopter that does not know what was asked of it",
    file: MERGE,
    find: "drain: higher(ours.drain, theirs.drain, RANKS.drain),",
    replace: "drain: theirs.drain,",
    scenario: ["--histories"],
    withinSeeds: 2,
  },
  {
    name: "keeps the maintenance window that arrived last",
    file: MERGE,
    find: "window: mergeWindows(ours.window, theirs.window, higher(ours.window, theirs.window, RANKS.window)),",
    replace: "window: theirs.window,",
    scenario: ["--histories"],
    withinSeeds: 2,
  },
  {
    name: "applies an instance's drain to its successor",
    file: MERGE,
    find: "own.isOn && own.registration === registration &&",
    replace: "own.isOn &&",
    scenario: ["--histories"],
    withinSeeds: 2,
  },
  {
    name: "accepts the requests of a replaced instance",
    file: "hub-core/catalog/registry/requests/identity.ts",
    find: "own === undefined || own === record.registeredAt ||",
    replace: "own === undefined || own <= record.registeredAt ||",
    scenario: ["--histories"],
    withinSeeds: 2,
  },
  {
    name: "gives up the clusters of a lost disk",
    file: RECOVERY,
    find: 'body.kind === "cluster" && owned.canHoldMore',
    replace: "false",
    scenario: ["--histories", "--clusters", "40", ...LOST_DISKS],
    withinSeeds: 40,
  },
  {
    name: "reverses the drains that it recovers after a lost disk",
    file: RECOVERY,
    find: "owned.register(body, ctx)",
    replace:
      "owned.register({ ...body, decisions: { ...body.decisions, drain: { at: ctx.now, isOn: !body.draining } } }, ctx)",
    scenario: ["--minutes", "1", "--clients", "0", "--clusters", "8", ...LOST_DISKS],
    withinSeeds: 30,
  },
];
