/**
 * Simulates cluster loads when a region fails and returns, when demand grows and when clusters flap. It also compares
 * the prediction of `POST /api/simulate` with the outcome.
 *   npm run bench -- load [--quick] [--json]
 */
import { NEWEST_VERSION } from "../../hub-core/base/wire/versions.ts";
import { Mirror, type MirrorAnswer } from "../../hub-core/catalog/mirror/index.ts";
import { policyOf, streamsOf, whatIf } from "../../hub-core/services/what-if/index.ts";
import { openScene, type Scene } from "../simulation/demand/scene.ts";
import { CAPACITY, SERVICE } from "../simulation/demand/server.ts";
import { toggle } from "../simulation/demand/toggling.ts";
import { federation } from "../simulation/topology.ts";
import { printReport, thisMachine } from "./table.ts";

const quick = process.argv.includes("--quick");
const json = process.argv.includes("--json");
const LOAD = 0.7;
const REGIONS = quick ? [5] : [5, 7, 10];
const AWAY_MS = quick ? 40_000 : 120_000;
const REQUEST_MS = 100;

const percent = (part: number): string => `${(100 * part).toFixed(1)} %`;
const mean = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length);
const open = (regions: number): Scene => openScene(federation(1 + regions, "responsive", regions), LOAD, 1);

function loseOne(regions: number): (string | number)[] {
  const { world, theatre, demand } = open(regions);
  const lost = demand.regions[1]?.id ?? "";
  const before = demand.report();
  const nearby = mean(demand.latencies);
  demand.lose(lost, theatre, AWAY_MS);
  world.run(AWAY_MS - 1_000);
  const away = mean(demand.latencies);
  const { requests, failed, retried, fullest } = demand.report();
  const all = requests - before.requests;
  world.run(60_000);
  const back = mean(demand.servers.filter(({ region }) => region === lost).map((server) => server.meanLoad(20)));
  return [
    regions,
    percent((LOAD * regions) / (regions - 1)),
    percent(fullest.load),
    percent((failed - before.failed) / all),
    percent(retried),
    `${nearby.toFixed(0)} → ${away.toFixed(0)} ms`,
    percent(back),
  ];
}

/** Runs a what-if simulation on a hub's current catalog, as an edge would. */
function foretell({ world, demand }: Scene, fail: readonly string[]) {
  const hub = world.hubs[0];
  if (!hub) throw new Error("a world has hubs");
  let told: MirrorAnswer | null = null;
  world.ask(hub, { kind: "mirror", standing: null, protocolVersion: NEWEST_VERSION }, (reply) => {
    if (reply.ok) told = reply.value as MirrorAnswer;
  });
  world.run(1);
  const catalog = told as MirrorAnswer | null;
  if (!catalog) throw new Error("a hub tells its catalog");
  const clients = demand.regions.map(({ id, coordinates, wanted }) => ({
    from: id,
    position: { ...coordinates, source: "place" } as const,
    service: SERVICE,
    namespace: null,
    rps: (wanted * CAPACITY * demand.servers.filter(({ region }) => region === id).length * 1_000) / REQUEST_MS,
  }));
  const supposed = { fail, drain: [], add: [] };
  const streams = streamsOf(clients, REQUEST_MS);
  const mirror = new Mirror(catalog);
  const present = { catalog: mirror, self: hub.identity, policy: policyOf({}, []), now: world.clock.now };
  const steps = whatIf(present, supposed, { streams });
  for (;;) {
    const step = steps.next();
    if (!step.done) continue;
    if (!step.value.ok) throw new Error(step.value.problem.detail);
    return step.value.value;
  }
}

function compare(regions: number): (string | number)[][] {
  const scene = open(regions);
  const { world, theatre, demand } = scene;
  const lost = demand.regions[1]?.id ?? "";
  const foretold = foretell(scene, [lost]);
  demand.lose(lost, theatre, 60_000);
  world.run(50_000);
  const living = demand.servers.filter(({ isUp }) => isUp);
  const rows = living.map((server) => {
    const filled = foretold.filled.find(({ cluster_id }) => cluster_id === server.id);
    const happened = server.meanLoad(60);
    const expected = filled?.load_after ?? LOAD;
    return [server.id, percent(expected), percent(happened), (100 * (happened - expected)).toFixed(1)];
  });
  const { before, after } = foretold.latency_ms;
  const further = (after.mean ?? 0) - (before.mean ?? 0);
  return [...rows, ["round trips, mean", `+${further.toFixed(0)} ms`, `+${mean(demand.latencies).toFixed(0)} ms`, ""]];
}

printReport(
  {
    title: `A region is lost at ${percent(LOAD)} load`,
    machine: thisMachine(),
    columns: ["regions", "others, if even", "fullest, 20 s", "failed", "retries", "round trip", "back after 60 s"],
    rows: REGIONS.map(loseOne),
    notes: ["two clusters in each region; loads reported every 5 s; virtual time, so the same on every machine"],
  },
  json,
);
printReport(
  {
    title: "What-if, and what then happens: one of 5 regions fails",
    machine: thisMachine(),
    columns: ["cluster", "foretold", "happened", "points off"],
    rows: compare(5),
    notes: ["happened: mean of 30 s, 20 s after the loss"],
  },
  json,
);

const TOGGLING = quick ? 100 : 1_000;
const TOGGLE_MS = quick ? 90_000 : 120_000;
const hubs = federation(15, "responsive", 2);
const calm = toggle(hubs, 0, 1_000);
const toggled = toggle(hubs, TOGGLING, TOGGLE_MS);
printReport(
  {
    title: `${TOGGLING} clusters toggle every second for ${TOGGLE_MS / 1_000} s`,
    machine: thisMachine(),
    columns: [
      "changes heard of each",
      "most in any 30 s",
      "a stable cluster's illness is known after",
      "without any toggling",
    ],
    rows: [[toggled.mostChanges, toggled.mostWithin30s, `${toggled.stableToldMs} ms`, `${calm.stableToldMs} ms`]],
    notes: ["15 hubs in 2 regions; heard in the region where they are not"],
  },
  json,
);
