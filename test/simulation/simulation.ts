/** Runs one seed: start, settle, inject faults while checking invariants, heal, converge and restart. */

import { type DurationMs, invariant } from "../../hub-core/base/types.ts";
import { STAY_FULL_MS } from "../../hub-core/hub/lean/role.ts";
import type { Tally } from "../histories/workload.ts";
import { convergenceBound, returnBound } from "./bounds.ts";
import { Groups } from "./consensus/groups.ts";
import { Agreement, leftovers, rolesDiffer } from "./convergence.ts";
import { Demand, type DemandReport } from "./demand/demand.ts";
import { DnsTroubles } from "./dns/troubles.ts";
import { type Failure, Violation } from "./failure.ts";
import { Theatre } from "./faults/fault.ts";
import { DAY_MS, MONTH_FAULTS } from "./faults/months.ts";
import { describePlan, drawPlan, unleash } from "./faults/plan.ts";
import { Histories, type HistoryOptions } from "./histories.ts";
import { reportedErrors, untrueIncidents } from "./incidents.ts";
import { inspect } from "./inspector.ts";
import { allInvariants } from "./invariants/index.ts";
import { Liveness } from "./liveness/liveness.ts";
import { restartQuorum } from "./liveness/restart.ts";
import type { Machine, MachineKind } from "./machine.ts";
import { CLEAN } from "./network/paths.ts";
import { asNodes, introduceSeeds, replaceDisks } from "./nodes.ts";
import { Operator } from "./operator/operator.ts";
import { type Episode, Outages } from "./outages/outages.ts";
import { SingleActive } from "./single-active/single-active.ts";
import { Snapshots } from "./snapshots.ts";
import type { Topology } from "./topology.ts";
import { Trace } from "./trace.ts";
import { Turnover } from "./turnover.ts";
import { countBallots, restless } from "./unanimity.ts";
import type { Waits } from "./workload/agreement/answer-times.ts";
import { type Consultation, consult } from "./workload/agreement/consultation.ts";
import { populate } from "./workload/population.ts";
import { Registrations } from "./workload/registrations.ts";
import { Rollouts } from "./workload/rollouts.ts";
import { writeState } from "./workload/state-writers.ts";
import { World } from "./world.ts";

const POLL_MS: DurationMs = 250;
const STATE_WRITES_PER_MINUTE = 60;
const STRONG_CLIENTS = 3;
const RECOVERED_MS: DurationMs = 3_000;
const LAST_EPISODE_MS: DurationMs = 240_000;
const LONGEST_DAMPING_MS: DurationMs = 1_100_000;
const DAY_WORK_MS: DurationMs = 15_000;

export interface SimulationOptions {
  readonly seed: number;
  readonly topology: Topology;
  readonly minutes: number;
  readonly faults: ReadonlySet<string>;
  /** All the named faults at full strength, rather than a subset drawn by the seed. */
  readonly exactly?: boolean;
  /** Mean time between two strikes; null: drawn by the seed. */
  readonly every?: DurationMs | null;
  readonly clusters?: number;
  /** Total rate of writes to eventual keys. */
  readonly stateWritesPerMinute?: number;
  /** Clients of strong keys, in each group. */
  readonly clients?: number;
  /** Client traffic as a fraction of each region's capacity. If set, regions also fail during the run. */
  readonly demand?: number;
  /** Adds a service with `failover: single_active`, and edges that send it requests. */
  readonly singleActive?: boolean;
  /** The actions with which an operator changes sites that have visitors. */
  readonly operator?: readonly string[] | null;
  /** Outages of sites, whose incidents are compared with what visitors get. No other clusters or clients run. */
  readonly outages?: readonly Episode[] | null;
  /** The hubs keep the DNS records of two hosts, whose servers and provider fail. */
  readonly dns?: boolean;
  /** An operator starts and stops canaries. */
  readonly canaries?: boolean;
  /** Hubs are nodes that find each other through seeds, and their disks are replaced. */
  readonly nodes?: boolean;
  /** Runs `Snapshots` instead of all other workloads and faults. */
  readonly snapshots?: boolean;
  /** Runs `Histories` instead of all other workloads and invariants. */
  readonly histories?: HistoryOptions | null;
  /** Runs `Turnover` in the same way. */
  readonly turnover?: boolean;
  readonly print?: (line: string) => void;
  /** Called with the run's progress at intervals of virtual time. */
  readonly progress?: (progress: Progress) => void;
}

export interface Progress {
  readonly phase: "formation" | "trouble" | "convergence";
  readonly simulatedMs: DurationMs;
  /** Completed fraction of the fault phase, from 0 to 1. */
  readonly fraction: number;
}

export interface Outcome {
  readonly seed: number;
  readonly plan: string;
  readonly failure: Failure | null;
  readonly traceHash: string;
  readonly steps: number;
  readonly framesSent: number;
  readonly bytesSent: number;
  readonly simulatedMs: DurationMs;
  /** From the healing until all agreed; null when it did not come to that. */
  readonly convergedAfterMs: DurationMs | null;
  readonly marks: readonly (readonly [mark: string, count: number])[];
  readonly demand: DemandReport | null;
  /** Response times seen by clients of strong keys. */
  readonly waits: readonly Waits[];
  readonly histories: Tally | null;
}

export function simulate(options: SimulationOptions, kind: MachineKind<Machine>): Outcome {
  const trace = new Trace(options.print ? { print: options.print } : {});
  const topology = options.nodes ? asNodes(options.topology) : options.topology;
  const world = new World({ seed: options.seed, topology, kind, trace });
  if (options.nodes) introduceSeeds(world);
  const plan = drawPlan(options.faults, world.random("plan"), options.exactly ?? false, options.every ?? null);
  let convergedAfterMs: DurationMs | null = null;
  const stage: Stage = { demand: null, consultation: null, operator: null };
  const histories = options.histories ? new Histories(world, options.histories, settlingTime(world)) : null;
  const alone = options.turnover ? new Turnover(world, settlingTime(world)) : histories;
  const failure = guard(world, () => {
    if (alone) {
      startHubs(world);
      awaitAgreement(world, "formation", settlingTime(world), () => undefined);
      alone.run(plan, options.minutes * 60_000);
    } else if (options.snapshots) new Snapshots(world).run(options.minutes * 60_000);
    else convergedAfterMs = play(world, options, plan, stage);
    restartQuorum(world);
    if (stage.operator)
      recover(stage.operator, world, new World({ seed: options.seed, topology: options.topology, kind, trace }));
  });
  return {
    ...outcomeOf(world, describePlan(plan), failure),
    convergedAfterMs,
    demand: stage.demand?.report() ?? null,
    waits: stage.consultation?.waits() ?? [],
    histories: histories?.workload.tally() ?? null,
  };
}

export function outcomeOf(world: World, plan: string, failure: Failure | null): Outcome {
  return {
    seed: world.seed,
    plan,
    failure,
    traceHash: world.trace.hash,
    steps: world.runner.steps,
    framesSent: world.network.counts.framesSent,
    bytesSent: world.network.counts.bytesSent,
    simulatedMs: world.elapsed,
    convergedAfterMs: null,
    marks: world.marks.entries(),
    demand: null,
    waits: [],
    histories: null,
  };
}

/** The results that are reported even if the run fails. */
interface Stage {
  operator: Operator | null;
  demand: Demand | null;
  consultation: Consultation | null;
}

function play(world: World, options: SimulationOptions, plan: ReturnType<typeof drawPlan>, stage: Stage): DurationMs {
  world.livesForMonths = plan.faults.some((fault) => MONTH_FAULTS.includes(fault));
  const groups = new Groups(world);
  inspect(world, allInvariants(groups));
  const bound = settlingTime(world);
  const errors = reportedErrors(world);
  startHubs(world);
  const population = populate(world, options.outages ? 0 : (options.clusters ?? Math.max(4, world.hubs.length)));
  const demand = options.demand === undefined ? null : new Demand(world, options.demand);
  stage.demand = demand;
  const clients = options.outages ? 0 : (options.clients ?? STRONG_CLIENTS);
  const consultation = consult(
    world,
    groups,
    clients,
    clients > 0 || !(options.operator || options.outages || options.dns),
  );
  stage.consultation = consultation;
  const told = teller(world, options);
  awaitAgreement(world, "formation", bound, () => told("formation", 0));
  if (demand) awaitQuiet(world, "demand-is-met", bound, () => demand.unknown());
  const singleActive = options.singleActive ? new SingleActive(world) : null;
  awaitQuiet(world, "sites-are-applied", bound, () => singleActive?.declare() ?? null);
  singleActive?.begin();
  const operator = options.operator ? new Operator(world, options.operator) : null;
  stage.operator = operator;
  const awaitOperator = (): DurationMs =>
    awaitQuiet(world, "visitors-are-served", bound, () => operator?.complaint() ?? null);
  awaitOperator();
  const outages = options.outages ? new Outages(world) : null;
  awaitQuiet(world, "visitors-are-served", bound, () => outages?.complaint() ?? null);
  const dns = options.dns ? new DnsTroubles(world) : null;
  awaitQuiet(world, "dns-is-right", bound, () => dns?.complaint() ?? null);
  const writers = writeState(world, options.stateWritesPerMinute ?? STATE_WRITES_PER_MINUTE);
  const hasOtherClusters = options.clusters !== 0 || !operator;
  const registrations = world.livesForMonths && hasOtherClusters ? new Registrations(world) : null;
  const rollouts = options.canaries ? new Rollouts(world) : null;
  const theatre = new Theatre(world, world.random("faults"), (hub) => groups.mayLose(hub));
  unleash(theatre, plan, options.minutes * 60_000);
  const trouble = options.minutes * 60_000;
  if (options.nodes) replaceDisks(theatre, trouble);
  singleActive?.aim(theatre, plan);
  operator?.begin(theatre);
  outages?.begin(theatre, options.outages ?? []);
  dns?.begin();
  demand?.begin();
  demand?.loseRegions(theatre, trouble);
  for (let done = 0; done < trouble; done += POLL_MS) {
    world.run(Math.min(POLL_MS, trouble - done));
    told("trouble", done / trouble);
  }

  world.note("world", "heals");
  population.rest();
  consultation.rest();
  writers.rest();
  registrations?.rest();
  singleActive?.rest();
  rollouts?.rest();
  operator?.rest();
  outages?.rest();
  dns?.rest();
  theatre.healAll();
  world.network.paths.frames = CLEAN;
  invariant(theatre.active === 0, "all faults end at the healing");
  const liveness = new Liveness(world, "healing");
  awaitQuiet(world, "alerts-are-closed", bound + LAST_EPISODE_MS, () => outages?.complaint() ?? null);
  awaitQuiet(world, "dns-is-right", bound + LONGEST_DAMPING_MS, () => dns?.complaint() ?? null);
  const converged = awaitConvergence(world, bound, () => told("convergence", 1));
  liveness.finish();
  awaitQuiet(world, "tenants-are-served", bound, () => population.complaint());
  awaitQuiet(world, "clients-are-served", bound, () => demand?.complaint() ?? null);
  awaitQuiet(world, "a-cluster-is-active", bound, () => singleActive?.complaint() ?? null);
  awaitQuiet(world, "sites-are-applied", bound, () => singleActive?.remove() ?? null);
  awaitOperator();
  operator?.leave();
  awaitOperator();
  awaitQuiet(world, "groups-come-to-rest", bound, () => restless(world, groups));
  awaitQuiet(world, "groups-serve", bound, () => consultation.complaint());
  awaitQuiet(world, "groups-come-to-rest", bound, () => restless(world, groups));
  countBallots(world, groups);
  consultation.check();
  awaitQuiet(world, "state-is-as-promised", bound, () => writers.complaint());
  awaitQuiet(world, "incidents-are-true", bound, () => untrueIncidents(world, errors));
  awaitQuiet(world, "canaries-agree", bound, () => rollouts?.complaint() ?? null);
  if (registrations) {
    const complaint = (): string | null => registrations.complaint() ?? writers.complaint();
    awaitQuiet(world, "nothing-is-lost-or-back", bound, complaint);
    passDays(world);
    awaitQuiet(world, "nothing-is-lost-or-back", bound, complaint);
    awaitQuiet(world, "nothing-is-left-over", bound, () => leftovers(world));
  }
  return converged;
}

export function startHubs(world: World): void {
  for (const hub of world.hubs) {
    hub.trouble();
    world.clock.after(world.random(`start ${hub.id}`).float() * 2_000, () => {
      world.start(hub);
      hub.relieve(world.clock.now);
    });
  }
}

/** Restores the operator's last backup into an empty federation, in which every decision must still stand. */
function recover(operator: Operator, lost: World, empty: World): void {
  empty.run(lost.elapsed);
  for (const hub of empty.hubs) empty.start(hub);
  const bound = settlingTime(empty);
  awaitAgreement(empty, "formation", bound, () => undefined);
  operator.moveTo(empty);
  awaitQuiet(empty, "backup-is-complete", bound, () => operator.complaint());
  empty.run(RECOVERED_MS);
  lost.marks.reach("operator:recovery");
}

/** Gives the hubs the days in which they confirm tombstones and compact their logs. */
function passDays(world: World): void {
  for (let day = 0; day < 2; day++) {
    world.stepClocks(2 * DAY_MS);
    world.run(DAY_WORK_MS);
  }
}

function teller(world: World, { progress }: SimulationOptions): (phase: Progress["phase"], fraction: number) => void {
  return (phase, fraction) => progress?.({ phase, simulatedMs: world.elapsed, fraction });
}

export function settlingTime(world: World): DurationMs {
  const largest = world.hubs.length;
  return Math.max(...world.hubs.map((hub) => convergenceBound(hub.config, Math.min(largest, 200))));
}

/** Runs until everyone agrees. @returns how long it took. */
function awaitAgreement(world: World, promise: string, bound: DurationMs, polled: () => void): DurationMs {
  const agreement = new Agreement(world);
  return awaitQuiet(world, promise, bound, () => {
    polled();
    return agreement.open();
  });
}

/** Like `awaitAgreement`, but the return of coordinators alone may take longer, because faults have raised its wait. */
function awaitConvergence(world: World, bound: DurationMs, polled: () => void): DurationMs {
  const agreement = new Agreement(world);
  const agreedMs = awaitQuiet(world, "convergence", bound, () => {
    polled();
    return agreement.openInRecords();
  });
  const restMs = bound - agreedMs + Math.max(...world.hubs.map(({ config }) => returnBound(config)));
  const returnedMs = awaitQuiet(world, "convergence", restMs, () => agreement.open());
  if (world.hubs.some(({ config }) => config.hasLeanHubs))
    awaitQuiet(world, "convergence", STAY_FULL_MS + bound, () => rolesDiffer(world) ?? agreement.open());
  return agreedMs + returnedMs;
}

/** Runs until there is no objection left. @returns how long it took. */
export function awaitQuiet(
  world: World,
  promise: string,
  bound: DurationMs,
  objection: () => string | null,
): DurationMs {
  const start = world.clock.now;
  for (let open = objection(); open !== null; open = objection()) {
    if (world.clock.now - start > bound)
      throw new Violation(promise, `after ${(bound / 1_000).toFixed(0)} s of calm: ${open}`);
    world.run(POLL_MS);
  }
  return world.clock.now - start;
}

/** Turns any exception during the run into a `Failure` with the preceding trace. */
function guard(world: World, run: () => void): Failure | null {
  try {
    run();
    return null;
  } catch (error) {
    return failureOf(world, error);
  }
}

export function failureOf(world: World, error: unknown): Failure {
  const thrown = error instanceof Error ? error : new Error(String(error));
  return {
    seed: world.seed,
    afterMs: world.elapsed,
    invariant: thrown instanceof Violation ? thrown.invariant : "no-throw",
    detail: thrown instanceof Violation ? thrown.message : (thrown.stack ?? thrown.message),
    recent: world.trace.recent(),
  };
}
