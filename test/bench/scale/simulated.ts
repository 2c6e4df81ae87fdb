/** A whole planet on virtual time: while its clusters register, while a tenth of its clusters is redeployed, and while a region is lost. */
import type { ClusterId, DurationMs, Tier } from "../../../hub-core/base/types.ts";
import { plainQuestion } from "../../../hub-core/catalog/routing/testing/question.ts";
import type { Hub } from "../../../hub-core/hub/index.ts";
import { Edge } from "../../simulation/demand/edge.ts";
import { federation, realHubs, type SimHub, Trace, World } from "../../simulation/index.ts";
import { quantile, type Report, span } from "../table.ts";
import { Fleet } from "./fleet.ts";
import { cellsOf, Meter, ROLES } from "./meter.ts";
import type { Size } from "./population.ts";

const LOST_REGION = "eu-west";
const SETTLE_MS = 8_000;
const FIRST_LOADS_MS = 10_000;
const REDEPLOY_MS = 60_000;
const OUTAGE_MS = 10_000;
const POLL_MS = 50;
const ROUTE_EVERY_MS = 500;
const PATIENCE_MS = 180_000;

export function simulatePlanet({ regions, locals, each }: Size, seed: number): Omit<Report, "machine">[] {
  const topology = federation(1 + regions * (1 + locals), "responsive", regions);
  const meter = new Meter();
  const world = new World({ seed, topology, kind: meter.timing(realHubs), trace: new Trace({ keep: 1 }) });
  const fleet = new Fleet(world);
  const phases = new Phases(world, meter);
  phases.during("start", () => {
    for (const hub of world.hubs) world.start(hub);
    world.run(SETTLE_MS);
  });
  phases.during("registration", () => {
    for (const hub of ofTier(world, "local")) {
      for (let i = 0; i < each; i++) fleet.start(hub);
      world.run(POLL_MS);
    }
    waitFor(world, "every hub has all clusters", () => world.hubs.every((hub) => servesAll(hub, fleet)));
  });
  const edges = ofTier(world, "regional").map(({ identity }) => new Edge(identity.region, world));
  const declaredDead = watchDeaths(world, fleet);
  phases.during("first loads", () => world.run(FIRST_LOADS_MS));
  const delays = phases.during("redeployment", () => redeploy(world, fleet, edges));
  const lost = world.hubs.filter(({ identity }) => identity.region === LOST_REGION);
  const routedMs = phases.during("outage", () => lose(world, lost, edges));
  const backMs = phases.during("return", () => {
    for (const hub of lost) world.start(hub);
    return waitFor(world, "every hub routes to all clusters", () => world.hubs.every((hub) => servesAll(hub, fleet)));
  });
  if (declaredDead.size > 0) process.exitCode = 1;
  return [
    {
      title: `${world.hubs.length} simulated hubs with ${fleet.homes.size} clusters`,
      columns: ["", "result"],
      rows: [
        ["a new cluster is at every region's edge, p99", span(quantile(delays, 0.99))],
        ["no client is routed to a dead region", span(routedMs)],
        ["after its return, every hub routes to all clusters", span(backMs)],
        ["healthy clusters declared dead", declaredDead.size],
        ["CPU time of the run", span(cpuMs())],
      ],
      notes: [`seed ${seed}, profile responsive`],
    },
    {
      title: "What one hub receives and does in a second: frames / KB / ms of CPU time",
      columns: ["phase", ...ROLES, "CPU time of the phase"],
      rows: phases.rows,
      notes: ["A hub's time lacks the runtime's cost of a frame. That of a phase includes the simulator."],
    },
  ];
}

/** Returns how long each new cluster took to reach the last edge. */
function redeploy(world: World, fleet: Fleet, edges: readonly Edge[]): DurationMs[] {
  const chosen = world.random("redeploy").sample([...fleet.homes.keys()], Math.ceil(fleet.homes.size / 10));
  const delays: DurationMs[] = [];
  const follow = (id: ClusterId, waitedMs: DurationMs): void => {
    if (edges.every((edge) => edge.knows(id))) delays.push(waitedMs);
    else world.clock.after(POLL_MS, () => follow(id, waitedMs + POLL_MS));
  };
  for (const id of chosen) {
    follow(fleet.redeploy(id), 0);
    world.run(REDEPLOY_MS / chosen.length);
  }
  waitFor(world, "every edge has the new clusters", () => delays.length === chosen.length);
  return delays;
}

/** Returns the time from which the other regions' edges send the lost region's clients elsewhere. */
function lose(world: World, lost: readonly SimHub[], edges: readonly Edge[]): DurationMs {
  const { id, identity } = lost.at(-1) as SimHub;
  const offered = [...catalogOf(lost[0] as SimHub).clusters()].find(({ owner }) => owner === id)?.record.services[0];
  const question = plainQuestion(offered?.name ?? "", identity.coordinates);
  const isHarmed = (edge: Edge): boolean =>
    edge.region !== LOST_REGION && (edge.send(question, () => true)?.region ?? LOST_REGION) === LOST_REGION;
  for (const hub of lost) world.kill(hub, "process");
  let routedMs = 0;
  for (let ms = 0; ms < OUTAGE_MS; ms += ROUTE_EVERY_MS) {
    if (edges.some(isHarmed)) routedMs = ms + ROUTE_EVERY_MS;
    world.run(ROUTE_EVERY_MS);
  }
  return routedMs;
}

/** Collects the clusters that the global hub sees as critical, although they have run all the time. */
function watchDeaths(world: World, fleet: Fleet): ReadonlySet<ClusterId> {
  const dead = new Set<ClusterId>();
  const [observer] = ofTier(world, "global");
  const catalog = catalogOf(observer as SimHub);
  let { version } = catalog;
  world.watchers.push((hub) => {
    if (hub !== observer) return;
    for (const id of catalog.changedSince(version) ?? fleet.homes.keys())
      if (catalog.cluster(id)?.record.state === "critical" && fleet.homes.get(id)?.run === 1) dead.add(id);
    version = catalog.version;
  });
  return dead;
}

class Phases {
  readonly rows: string[][] = [];
  readonly #world: World;
  readonly #meter: Meter;

  constructor(world: World, meter: Meter) {
    this.#world = world;
    this.#meter = meter;
  }

  during<T>(phase: string, run: () => T): T {
    const world = this.#world;
    const began = world.elapsed;
    const cpuBefore = cpuMs();
    this.#meter.reset();
    const result = run();
    const seconds = (world.elapsed - began) / 1_000;
    const hubs = world.hubs.flatMap(({ machine }) => (machine ? [machine as Hub] : []));
    const work = ROLES.map((role) => cellsOf(this.#meter.perSecond(role, hubs, seconds)).join(" / "));
    const row = [`${phase}, ${seconds.toFixed()} s`, ...work, span(cpuMs() - cpuBefore)];
    console.error(row.join(" | "));
    this.rows.push(row);
    return result;
  }
}

function waitFor(world: World, what: string, holds: () => boolean): DurationMs {
  for (let ms = 0; ms < PATIENCE_MS; ms += ROUTE_EVERY_MS) {
    if (holds()) return ms;
    world.run(ROUTE_EVERY_MS);
  }
  throw new Error(`Not within ${span(PATIENCE_MS)}: ${what}`);
}

/** A lean hub needs only the clusters of its region. */
function servesAll(hub: SimHub, fleet: Fleet): boolean {
  const { outlines } = (hub.machine as Hub).registry;
  let due = 0;
  for (const { identity } of fleet.homes.values())
    if (!outlines.isLean || identity.region === hub.identity.region) due += 1;
  let serving = 0;
  for (const { vouched, record } of catalogOf(hub).clusters()) if (vouched && record.state !== "critical") serving += 1;
  return serving === due;
}

function catalogOf({ machine }: SimHub): Hub["registry"]["catalog"] {
  return (machine as Hub).registry.catalog;
}

function ofTier(world: World, tier: Tier): SimHub[] {
  return world.hubs.filter(({ identity }) => identity.tier === tier);
}

function cpuMs(): DurationMs {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}
