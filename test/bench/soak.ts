/**
 * `npm run bench -- soak [--minutes 10] [--seed N] [--through tunnels]`: ordinary clients of every kind use one service
 * through the front door and through an edge, while two of its three clusters die and return. Exit code 1 when a promise was broken.
 */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Random } from "../../hub-core/base/random.ts";
import { LocalPlanet, until } from "../planet/local-planet.ts";
import { Agents } from "./soak/agents.ts";
import { Clients } from "./soak/clients.ts";
import { Cluster } from "./soak/cluster.ts";
import { Ledger } from "./soak/ledger.ts";
import { memoryOf, type Sample } from "./soak/memory.ts";
import { printReport, thisMachine } from "./table.ts";

const SERVICE = "soak";
const TOPOLOGY = join(import.meta.dirname, "../planet/three-regions.yaml");
/** The first two are equally near to the edges that are used, the third is for when the second is dead. */
const STEADY = { id: "steady", latitude: 39.04, longitude: -77.49 };
const MORTALS = [
  { id: "mortal", latitude: 39.05, longitude: -77.48 },
  { id: "far-mortal", latitude: 1.35, longitude: 103.82 },
];
const LIVES_MS = 15_000;
const IS_DEAD_MS = 8_000;
/** A healthy cluster that is as near as another gets about half of the requests: none in so long means that it was taken out of use. */
const UNUSED_MS = 10_000;
const MEASURED_EVERY_MS = 5_000;
/** The most that a process may grow by, from the second quarter of the time to the last. */
const LEVEL = 1.25;
/** Until what clients left behind has ended in the clusters. */
const ENDS_WITHIN_MS = 10_000;
const SHOWN = 30;

const { values } = parseArgs({
  options: {
    minutes: { type: "string" },
    seed: { type: "string" },
    through: { type: "string" },
    quick: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
  },
});
const minutes = Number(values.minutes ?? (values.quick ? 1 : 10));
const durationMs = minutes * 60_000;
if (!(durationMs > 0)) throw new Error(`--minutes ${values.minutes}: a number above 0`);
if (![undefined, "tunnels"].includes(values.through)) throw new Error(`--through ${values.through}: expected tunnels`);
const seed = Number(values.seed ?? Date.now());
const random = new Random(seed);
const ledger = new Ledger();
const clusters = [STEADY, ...MORTALS].map(({ id }) => new Cluster(id, ledger));
const planet = await LocalPlanet.at(TOPOLOGY);
const agents = values.through === undefined ? null : new Agents(planet, SERVICE);
let broken: string[];
try {
  broken = await run();
} finally {
  agents?.killAll();
  await planet.remove();
  for (const cluster of clusters) cluster.die();
}
for (const each of broken.slice(0, SHOWN)) console.error(`BROKEN: ${each}`);
console.error(broken.length === 0 ? "every promise was kept" : `${broken.length} promises were broken`);
process.exit(broken.length === 0 ? 0 : 1);

async function run(): Promise<string[]> {
  const { url, supervisor } = await planet.start();
  await Promise.all(clusters.map((cluster) => cluster.start()));
  await agents?.declare();
  for (const [i, place] of [STEADY, ...MORTALS].entries()) await register(clusters[i] as Cluster, place);
  console.error(`soak test of ${minutes} minutes, seed ${seed}`);
  const service = `/proxy/${SERVICE}`;
  const clients = [
    { name: "door", base: url + service, leaveBy: "close" } as const,
    { name: "edge", base: planet.region("us-east").url + service, leaveBy: "reset" } as const,
  ].map((client) => new Clients(client, ledger, new Random(random.uint32())));
  const startedAt = Date.now();
  const watched = [supervisor.pid, ...(agents ? [agents.of(STEADY.id).pid] : [])];
  const samples = [memoryOf(...watched)];
  const lives = clusters.slice(1).map((cluster, i) => dieAndReturn(cluster, startedAt + durationMs, i * LIVES_MS));
  while (Date.now() - startedAt < durationMs) {
    await sleep(MEASURED_EVERY_MS);
    samples.push(memoryOf(...watched));
  }
  const deaths = (await Promise.all(lives)).reduce((sum, each) => sum + each, 0);
  await Promise.all(clients.map((each) => each.stop()));
  report(clients, deaths, samples);
  return [
    ...ledger.violations(),
    ...clients.flatMap((each) => faultsOf(each, deaths)),
    ...clients.flatMap((each) => timesUnused(each, startedAt)),
    ...memoryFaults(samples),
    ...(await left()),
  ];
}

async function register({ id, url }: Cluster, coordinates: { latitude: number; longitude: number }): Promise<void> {
  const { latitude, longitude } = coordinates;
  const body = {
    cluster_id: id,
    coordinates: { latitude, longitude },
    endpoints: [{ url }],
    services: [{ name: SERVICE }],
    health_check: { url: `${url}/health`, interval_ms: 2_000, timeout_ms: 1_500 },
  };
  if (agents) await agents.start({ id, coordinates: body.coordinates, endpoints: [url], check: "/health" });
  else {
    const { status } = await planet.call(null, "/api/clusters", { method: "POST", role: "operator", body });
    if (status !== 201) throw new Error(`${id} was not registered: ${status}`);
  }
  await until(`${id} is healthy`, 30_000, async () => {
    const { body: cluster } = await planet.call(null, `/api/clusters/${id}`);
    return (cluster as { state: string }).state === "passing";
  });
}

/** Repeatedly kills and restarts the cluster. Returns the number of kills. */
async function dieAndReturn(cluster: Cluster, until: number, after: number): Promise<number> {
  await sleep(after);
  let deaths = 0;
  for (;;) {
    const livesMs = LIVES_MS * (0.5 + random.float());
    if (Date.now() + livesMs + IS_DEAD_MS > until) return deaths;
    await sleep(livesMs);
    // Every second time, the application lives on and its tunnel dies.
    const mortal = deaths % 2 === 1 && agents ? agents.of(cluster.id) : cluster;
    mortal.die();
    deaths += 1;
    await sleep(IS_DEAD_MS);
    await mortal.start();
  }
}

function faultsOf({ activities }: Clients, deaths: number): string[] {
  return Object.entries(activities).flatMap(([name, { done, brokenOff, faults }]) => {
    const found = faults
      .slice(0, 3)
      .map((fault) => `${name}: ${fault}${faults.length > 3 ? ` (of ${faults.length})` : ""}`);
    if (done === 0) found.push(`${name}: none succeeded`);
    // Each activity has one request at a time, of which each death can break one.
    if (brokenOff > deaths) found.push(`${name}: ${brokenOff} broke off, with ${deaths} deaths of clusters`);
    return found;
  });
}

function timesUnused({ served }: Clients, startedAt: number): string[] {
  const times = [startedAt, ...served.filter(({ cluster }) => cluster === STEADY.id).map(({ at }) => at), Date.now()];
  return times.flatMap((at, i) => {
    const before = times[i - 1] ?? at;
    return at - before > UNUSED_MS
      ? [`the healthy cluster was not used for ${Math.round((at - before) / 1_000)} s`]
      : [];
  });
}

function memoryFaults(samples: readonly Sample[]): string[] {
  const first = samples[0];
  const last = samples.at(-1);
  const ended = [...(first?.processes.keys() ?? [])].filter((pid) => !last?.processes.has(pid));
  const found = ended.map((pid) => `process ${pid} has ended`);
  for (const [pid, [before, after]] of growth(samples))
    if (after > before * LEVEL + 10)
      found.push(`process ${pid} grew from ${before.toFixed()} to ${after.toFixed()} MB`);
  return found;
}

/** The most that each process had in the second quarter of the time, and in the last. */
function growth(samples: readonly Sample[]): Map<number, [number, number]> {
  const quarter = Math.ceil(samples.length / 4);
  const most = (pid: number, part: readonly Sample[]) =>
    Math.max(...part.map(({ processes }) => processes.get(pid) ?? 0));
  const pids = [...(samples.at(-1)?.processes.keys() ?? [])];
  return new Map(
    pids.map((pid) => [pid, [most(pid, samples.slice(quarter, 2 * quarter)), most(pid, samples.slice(-quarter))]]),
  );
}

async function left(): Promise<string[]> {
  const deadline = Date.now() + ENDS_WITHIN_MS;
  const busy = (): Cluster[] => clusters.filter(({ open }) => open > 0);
  while (busy().length > 0 && Date.now() < deadline) await sleep(100);
  return busy().map(({ id, open }) => `${open} requests whose clients have gone still occupy ${id}`);
}

function report(clients: readonly Clients[], deaths: number, samples: readonly Sample[]): void {
  const [door, edge] = clients.map(({ activities }) => activities);
  const rows = Object.entries(door ?? {}).map(([name, { done, brokenOff }]) => {
    const atEdge = edge?.[name];
    return [name, done, atEdge?.done ?? 0, brokenOff + (atEdge?.brokenOff ?? 0)];
  });
  const writes = (["confirmed", "refused", "given up"] as const).map((ended) => `${ledger.count(ended)} ${ended}`);
  const memory = [...growth(samples)].map(
    ([pid, [before, after]]) => `process ${pid}: at most ${before.toFixed()} MB early, ${after.toFixed()} MB late`,
  );
  printReport(
    {
      title: `Requests through the proxy${agents ? " and tunnels" : ""} while clusters died ${deaths} times`,
      machine: thisMachine(),
      columns: ["activity", "front door", "an edge", "broke off"],
      rows,
      notes: [`writes: ${writes.join(", ")}`, ...memory],
    },
    values.json,
  );
}
