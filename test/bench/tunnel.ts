/**
 * Compares a site whose cluster is behind a tunnel with the same site without one. Needs wrk and Linux.
 *   npm run bench -- tunnel [--quick] [--json]
 */
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { Agent } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { readFederationState } from "../../infra/local/federation-state.ts";
import { LocalPlanet, type RunningCommand, until } from "../planet/local-planet.ts";
import { Application, ask, CHUNK } from "../planet/tunnel-lab.ts";
import { alternate, describe, ROUNDS_TEXT, ratioRow, type Subject } from "./edge/rounds.ts";
import { cpuMsOf } from "./edge/runtime.ts";
import { isWrkInstalled, visitOf } from "./edge/wrk.ts";
import { memoryOf, type Sample } from "./soak/memory.ts";
import { median, medianAndRange, printReport, thisMachine } from "./table.ts";

const quick = process.argv.includes("--quick");
const SITES = ["direct", "tunnel"] as const;
type Site = (typeof SITES)[number];
const TIMED_REQUESTS = quick ? 300 : 3_000;
const DOWNLOADS = quick ? 2 : 5;
const DOWNLOAD_BYTES = 200e6;
const SLOW_BYTES = quick ? 200e6 : 1e9;
const SLOW_BYTES_PER_SECOND = 20e6;

if (!isWrkInstalled()) {
  console.error("The tunnel benchmark needs wrk. To install it, run apt-get install wrk.");
  process.exit(2);
}

const application = await new Application("application").start();
const planet = await LocalPlanet.at(join(import.meta.dirname, "../../infra/topologies/smallest.yaml"));
const connections = new Agent({ keepAlive: true });
let agent: RunningCommand | undefined;
try {
  const { url, gateway } = await planet.start("--site-processes", "1");
  agent = await declareSites();
  const [site = 0] = (await readFederationState(planet.stateDir))?.sites.pids ?? [];
  const processes = { "the site process": site, "the gateway": gateway.pid, "the agent": agent.child.pid as number };
  const cpuMs = (): number => Object.values(processes).reduce((sum, pid) => sum + cpuMsOf(pid), 0);
  const [direct, tunnel] = SITES.map((name): Subject => {
    const visitors = [visitOf(`${name}.localhost`, "")];
    return { title: name, url: `${url}/small`, requests: visitors, cpuMs, rounds: [] };
  }) as [Subject, Subject];
  await alternate([direct, tunnel]);
  const latency = await inTurn(TIMED_REQUESTS, latencyMs);
  const speed = await inTurn(DOWNLOADS, megabytesPerSecond);
  const added = median(latency.tunnel) - median(latency.direct);
  printReport(
    {
      title: `A site through a tunnel, next to the same site without one: ${ROUNDS_TEXT}`,
      machine: thisMachine(),
      columns: ["figure", "median (range)"],
      rows: [
        ["rate of small requests, relative to no tunnel", ratioRow(tunnel, direct)[2] as string],
        ["latency added to one request, ms", added.toFixed(2)],
        ["one download through the tunnel, MB/s", medianAndRange(speed.tunnel, 0)],
        ["one download without a tunnel, MB/s", medianAndRange(speed.direct, 0)],
      ],
      notes: [describe(direct), describe(tunnel), ...(await memoryWhileReadingSlowly(processes))],
    },
    process.argv.includes("--json"),
  );
} finally {
  agent?.child.kill("SIGKILL");
  connections.destroy();
  await planet.remove();
  application.stop();
}

/** Both sites have the same application. Returns the agent. */
async function declareSites(): Promise<RunningCommand> {
  const endpoints = [application.url];
  const services = [{ name: "direct", clusters: [{ id: "direct", place: "Ashburn", endpoints }] }, { name: "tunnel" }];
  const sites = SITES.map((service) => ({ hosts: [`${service}.localhost`], service }));
  const cluster = { id: "tunnel", place: "Ashburn", tunnel: true, endpoints };
  const sitesFile = join(planet.stateDir, "sites.yaml");
  const clusterFile = join(planet.stateDir, "cluster.yaml");
  await writeFile(sitesFile, JSON.stringify({ sites, services }));
  await writeFile(clusterFile, JSON.stringify({ cluster, services: [{ name: "tunnel" }] }));
  await planet.mpregJson("apply", sitesFile);
  const running = planet.background("agent", "--config", clusterFile);
  await until("the tunnel answers", 60_000, () => latencyMs("tunnel").then(Boolean, () => false));
  return running;
}

async function inTurn(times: number, measure: (site: Site) => Promise<number>): Promise<Record<Site, number[]>> {
  const samples: Record<Site, number[]> = { direct: [], tunnel: [] };
  for (let i = 0; i < times; i++) for (const site of SITES) samples[site].push(await measure(site));
  return samples;
}

async function get(site: Site, path: string): ReturnType<typeof ask> {
  const answer = await ask(planet.state.url, { path, agent: connections, headers: { host: `${site}.localhost` } });
  if (answer.statusCode === 200) return answer;
  throw new Error(`${site} answered ${answer.resume().statusCode}`);
}

function download(site: Site, bytes: number): ReturnType<typeof ask> {
  return get(site, `/bytes/${Math.ceil(bytes / CHUNK.length)}`);
}

async function latencyMs(site: Site): Promise<number> {
  const startedAt = performance.now();
  await once((await get(site, "/small")).resume(), "end");
  return performance.now() - startedAt;
}

async function megabytesPerSecond(site: Site): Promise<number> {
  const startedAt = performance.now();
  await once((await download(site, DOWNLOAD_BYTES)).resume(), "end");
  return DOWNLOAD_BYTES / 1_000 / (performance.now() - startedAt);
}

/** The application writes as fast as it may, so without flow control some process would hold most of the download. */
async function memoryWhileReadingSlowly(processes: Readonly<Record<string, number>>): Promise<string[]> {
  const samples: Sample[] = [];
  const startedAt = performance.now();
  let read = 0;
  for await (const bytes of await download("tunnel", SLOW_BYTES)) {
    read += (bytes as Buffer).length;
    const earlyMs = (1_000 * read) / SLOW_BYTES_PER_SECOND - (performance.now() - startedAt);
    if (earlyMs > 0) await sleep(earlyMs);
    if (read > (samples.length * SLOW_BYTES) / 20) samples.push(memoryOf(...Object.values(processes)));
  }
  return Object.entries(processes).map(([name, pid]) => {
    const sizes = samples.map((sample) => sample.processes.get(pid) ?? Number.NaN);
    const [first, second] = [sizes.slice(0, 10), sizes.slice(10)].map((half) => Math.max(...half).toFixed());
    const reading = `while a client reads ${SLOW_BYTES / 1e6} MB at ${SLOW_BYTES_PER_SECOND / 1e6} MB/s`;
    return `${reading}, ${name} has at most ${first} MB in the first half, and ${second} MB in the second`;
  });
}
