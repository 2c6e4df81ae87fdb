/** Bugs that unit tests must catch. Most choose a healthy cluster but the wrong one, which the simulator does not judge. */
import type { Planted } from "./mutant.ts";

export interface UnitMutant extends Planted {
  readonly tests: string;
  /** A test of this rule must fail. */
  readonly rule: string;
}

const ROUTING = "hub-core/catalog/routing";
const LATENCY = `${ROUTING}/latency-model.test.ts`;
const PAUSES = "test/api/pauses.isolated.test.ts";
const SHARES = "test/routing/shares.long.test.ts";

export const UNIT_MUTANTS: readonly UnitMutant[] = [
  {
    name: "takes a slow health page for distance",
    file: `${ROUTING}/evidence.ts`,
    find: "return boundMs < 0.8 * estimateMs - 2;",
    replace: "return true;",
    tests: LATENCY,
    rule: "LAT-3",
  },
  {
    name: "believes a time that is faster than light",
    file: `${ROUTING}/evidence.ts`,
    find: "return ms < fibreMs(arcKm(unitVector(one), unitVector(other)));",
    replace: "return false;",
    tests: LATENCY,
    rule: "LAT-2",
  },
  {
    name: "answers one caller with the cached times of another",
    file: `${ROUTING}/latency-column.ts`,
    find: 'own?.key ?? ""',
    replace: '""',
    tests: LATENCY,
    rule: "LAT-4",
  },
  {
    name: "counts each report of one caller as a vote",
    file: `${ROUTING}/caller-votes.ts`,
    find: "pair.votes.renew(voter,",
    replace: "pair.votes.renew(voter + pair.votes.size,",
    tests: `${ROUTING}/caller-votes.test.ts`,
    rule: "LAT-9",
  },
  {
    name: "ignores weights",
    file: `${ROUTING}/shares.ts`,
    find: "(weights[row] as number) * rampAt(table, row, at)",
    replace: "rampAt(table, row, at)",
    tests: SHARES,
    rule: "ROUTE-30",
  },
  {
    name: "moves sticky clients when the load changes",
    file: `${ROUTING}/shares.ts`,
    find: "const weights = isSticky ? table.share : table.freeShare;",
    replace: "const weights = table.freeShare;",
    tests: SHARES,
    rule: "ROUTE-31",
  },
  {
    name: "stamps a decision by its own clock alone",
    file: "hub-core/catalog/registry/model/merge.ts",
    find: "return Math.max(Math.floor(now), Math.max(0, ...stamps) + 1);",
    replace: "return Math.floor(now);",
    tests: "hub-core/catalog/registry/model/merge.test.ts",
    rule: "REG-15",
  },
  {
    name: "sends after a pause, before the request's clock has caught up",
    file: "lib/single-active/fence.ts",
    find: "if (this.#deferred.length > 0 || this.#isOverdue) this.#deferred.push(act);",
    replace: "if (this.#deferred.length > 0) this.#deferred.push(act);",
    tests: PAUSES,
    rule: "ACTIVE-12",
  },
  {
    name: "gives a held lease to a request whose clock is behind",
    file: "lib/single-active/lease-keeper.ts",
    find: "return new LeaseKeeper(new IsolateClock()).wait(source);",
    replace: ";",
    tests: PAUSES,
    rule: "ACTIVE-11",
  },
  {
    name: "keeps its leases after a step that only other requests have seen",
    file: "lib/single-active/lease-keeper.ts",
    find: "if (this.#steps !== this.clock.steps) this.#holder.endAll();",
    replace: "",
    tests: PAUSES,
    rule: "ACTIVE-11",
  },
  {
    name: "passes a lease on by the clock of a session",
    file: "workers/edge/handlers/routing/route/decision.ts",
    find: "if (session) return session.useHttp();",
    replace: "",
    tests: "workers/edge/handlers/sessions/api.test.ts",
    rule: "ACTIVE-12",
  },
];
