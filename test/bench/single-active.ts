/**
 * Measures the pause of a planned change of the active cluster, and the outage after its crash, with `responsive`.
 *   npm run bench -- single-active [--quick] [--json]
 */
import { setTimeout as sleep } from "node:timers/promises";
import { LocalPlanet, type RunningCommand, until } from "../planet/local-planet.ts";
import {
  type Arrival,
  activeOf,
  CLUSTERS,
  type Cluster,
  declareOrders,
  duringWrites,
  entrancesOf,
  Orders,
  periodsOf,
  startAgent,
  TOPOLOGY,
  type Write,
} from "../planet/single-active-lab.ts";
import { medianAndRange, printReport, thisMachine } from "./table.ts";

const ROUNDS = process.argv.includes("--quick") ? 2 : 5;
const EVERY_MS = 100;
const SETTLE_MS = 1_000;
/** Repeated crashes count as flapping, which delays a return by up to four flap windows. */
const PATIENCE_MS = 150_000;

const arrivals: Arrival[] = [];
const applications = new Map<string, Orders>();
const agents: RunningCommand[] = [];
const planet = await LocalPlanet.at(TOPOLOGY);
try {
  await planet.start("--site-processes", "1");
  for (const id of Object.keys(CLUSTERS) as Cluster[]) {
    const application = await new Orders(id, arrivals).start();
    applications.set(id, application);
    agents.push(await startAgent(planet, id, { url: application.url, promote: "true" }));
  }
  await declareOrders(planet);
  const planned: Write[][] = [];
  const promoted: Write[][] = [];
  const outages: number[] = [];
  for (let round = 0; round < ROUNDS; round++) planned.push(await plannedChange(true));
  for (let round = 0; round < ROUNDS; round++) promoted.push(await plannedChange(false));
  for (let round = 0; round < ROUNDS; round++) outages.push(await secondsAfterCrash());
  const all = [...planned, ...promoted].flat();
  const failed = all.filter(({ outcome }) => !(outcome in CLUSTERS));
  const epochs = periodsOf(arrivals).map(({ epoch }) => epoch);
  const overlaps = epochs.filter((epoch, at) => epoch <= (epochs[at - 1] ?? 0)).length;
  printReport(
    {
      title: `Changes of the active cluster: ${ROUNDS} of each kind, under writes to the site and to three proxies`,
      machine: thisMachine(),
      columns: ["figure", "median (range)", "aim"],
      rows: [
        ["planned change: the slowest write, ms", medianAndRange(planned.map(slowestMs), 0), "at most 2,000"],
        ["the same with a promotion, ms", medianAndRange(promoted.map(slowestMs), 0), ""],
        ["planned change: failed writes", `${failed.length} of ${all.length}`, "0"],
        ["crash: until the site accepts a write, s", medianAndRange(outages, 1), "at most 10"],
        ["times that an earlier cluster got a request after a later one", String(overlaps), "0"],
      ],
      notes: ["the promotion is the agent's command `true`, and the agents check their applications every 0.5 s"],
    },
    process.argv.includes("--json"),
  );
  if (failed.length + overlaps > 0) process.exitCode = 1;
} finally {
  for (const { child } of agents) child.kill("SIGKILL");
  for (const application of applications.values()) application.crash();
  await planet.remove();
}

/** Runs `fault` under writes, until the standby has got them for a moment. */
async function change(fault: (active: string, standby: string) => Promise<unknown>): Promise<Write[]> {
  for (const id of (await activeOf(planet)).former_primaries ?? [])
    await planet.mpregJson("services", "readmit", "orders", id);
  const standby = await until("there is a standby", PATIENCE_MS, async () => (await activeOf(planet)).standby);
  const { cluster_id } = await activeOf(planet);
  return duringWrites(entrancesOf(planet), EVERY_MS, async () => {
    await sleep(SETTLE_MS);
    await fault(cluster_id as string, standby);
    await until(`${standby} gets writes`, PATIENCE_MS, async () => arrivals.at(-1)?.cluster === standby);
    await sleep(SETTLE_MS);
  });
}

function slowestMs(writes: readonly Write[]): number {
  return Math.max(...writes.map(({ sentAt, answeredAt }) => answeredAt - sentAt));
}

function plannedChange(skip_promotion: boolean): Promise<Write[]> {
  return change((_, cluster_id) =>
    planet.call("us-east", "/api/services/orders/promote", {
      method: "POST",
      role: "operator",
      body: { cluster_id, skip_promotion },
    }),
  );
}

async function secondsAfterCrash(): Promise<number> {
  let crash = { at: 0, active: "", standby: "" };
  const writes = await change(async (active, standby) => {
    crash = { at: Date.now(), active, standby };
    applications.get(active)?.crash();
  });
  await applications.get(crash.active)?.start();
  const accepted = writes.filter(({ entrance, outcome }) => entrance === "site" && outcome === crash.standby);
  return (Math.min(...accepted.map(({ answeredAt }) => answeredAt)) - crash.at) / 1_000;
}
