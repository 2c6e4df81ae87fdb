/** The record in which a hub keeps its copy of a service's canary, and reports what its edges have counted. */
import { bool, type Decoded, f64, list, nullable, oneOf, since, struct, text, uint } from "../../base/wire/codec.ts";
import { type RecordOf, recordKind } from "../../base/wire/record-kind.ts";
import { USUAL_RULES } from "../record-rules.ts";

/** Number of canary records in one hub's log. */
export const CANARY_SLOTS = 128;
export const MAX_STEPS = 10;
export const MAX_BARRED = 7;
const MAX_BETS = 8;

/** In the order in which they supersede each other. */
export const CANARY_STATES = ["running", "promoted", "stopped", "cleared"] as const;
export const STOP_CAUSES = ["errors", "latency", "operator"] as const;

const name = text(128);
const counts = struct({ requests: uint, failed: uint, slow: uint });
const compared = struct({ old: counts, new: counts });

const run = struct({
  namespace: name,
  service: name,
  /** Rises with each canary of the service. */
  number: uint,
  id: name,
  version: name,
  /** Versions that an earlier canary has left without clients. They stay without. */
  barred: list(name, MAX_BARRED),
  /** Percentages of the clients. The last one is 100. */
  steps: list(f64, MAX_STEPS),
  everyMs: uint,
  minRequests: uint,
  /** Null derives the limit from the old version's latency. */
  slowMs: nullable(uint),
  startedAt: uint,
  state: oneOf(CANARY_STATES),
  step: uint,
  changedAt: uint,
  cause: nullable(oneOf(STOP_CAUSES)),
  /** The counts of the last step, once the run has ended. */
  result: nullable(compared),
  /** The old versions at the promotion, unless they were too many. Any other version was deployed later. */
  replaced: list(name, MAX_BARRED),
});

/** One hub's observations during the step of its copy. */
const report = struct({
  /** When the step began, by the hub's own clock. Null until the hub has seen a healthy cluster of the version. */
  since: nullable(uint),
  /** True once the hub has watched the step for its whole duration. */
  isComplete: bool,
  /** True if the hub's edges have served the service during any step of the run. */
  hasTraffic: bool,
  compared,
  /** See `Evidence`. */
  errors: list(f64, MAX_BETS),
  latency: list(f64, MAX_BETS),
  /** True if the new version has served a visitor's write during any step of the run. */
  hasServedWrite: since(18, bool, false),
});

export type Counts = Decoded<typeof counts>;
export type Compared = Decoded<typeof compared>;
export type Run = Decoded<typeof run>;
export type CanaryReport = Decoded<typeof report>;

/** A hub reuses the slots of cleared canaries, which bounds its records without withdrawals. */
export const canaryRecord = recordKind({
  ...USUAL_RULES,
  name: "canary",
  tag: 21,
  since: 17,
  key: { prefix: "canary/", slots: CANARY_SLOTS },
  priority: "urgent",
  recovery: {
    // The hub may since have stored a later state of the canary, such as its stop, in another slot.
    amend: (lost, { own }) => ({
      body: { ...(own().find(({ run }) => follows(run, lost.run)) ?? lost), slot: lost.slot },
    }),
  },
  // Each peer has its own copy of the run. The lost one could never be cleared, and its counts would stay in the verdict.
  isVoidIfLost: true,
  fields: { slot: uint, run, report },
});

export const CANARY_RECORDS = [canaryRecord] as const;
export type CanaryRecord = RecordOf<(typeof CANARY_RECORDS)[number]>;

function follows(a: Run, b: Run): boolean {
  if (a.namespace !== b.namespace || a.service !== b.service) return false;
  return (a.number - b.number || CANARY_STATES.indexOf(a.state) - CANARY_STATES.indexOf(b.state)) > 0;
}
