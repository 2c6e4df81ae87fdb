/** The CPU time that the default planet spends on a heartbeat or a write. Needs Linux. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { FederationHub } from "../../hub-core/base/config/index.ts";
import { Random } from "../../hub-core/base/random.ts";
import type { Coordinates } from "../../hub-core/base/types.ts";
import { loadTopology } from "../../infra/local/topology.ts";
import { LocalPlanet } from "../planet/local-planet.ts";
import { AgentSocket } from "./cpu-per-event/agent-socket.ts";
import { printReport, span, thisMachine } from "./table.ts";

const { values } = parseArgs({
  options: {
    clusters: { type: "string" },
    quick: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
  },
});
const TOPOLOGY = join(import.meta.dirname, "../../infra/topologies/planet.yaml");
/** V8 optimizes code only after many calls, which would take minutes at the measured rates. */
const WARM_UP = { seconds: values.quick ? 1 : 15, heartbeats: 400, writes: 100 };
const SETTLE_SECONDS = values.quick ? 1 : 5;
/** Long enough to average out full garbage collections. */
const SECONDS = values.quick ? 3 : 30;
const REFRESH_SECONDS = 30;
/** Linux reports CPU time in hundredths of a second. */
const TICK_MS = 10;

type Send = (n: number) => Promise<{ readonly status: number }>;

// Enforcing the limits locally costs CPU time that neither the platform nor a node spends.
process.env.MPREG_PLATFORM_LIMITS ??= "off";
const federation = await loadTopology(TOPOLOGY);
const folder = mkdtempSync(join(tmpdir(), "mpreg-cpu-"));
// With the default limit, 2,500 clusters would fill every hub completely.
writeFileSync(join(folder, "planet.yaml"), `${readFileSync(TOPOLOGY, "utf8")}\nlimits: { max_clusters: 200 }\n`);
const planet = await LocalPlanet.at(join(folder, "planet.yaml"));
const random = new Random(1);
const clusters: { readonly id: string; readonly region: string; load: number }[] = [];
const rows: (string | number)[][] = [];
let idleMs = 0;

try {
  await planet.start();
  await registerUpTo(50);
  await sendFor(WARM_UP.seconds, WARM_UP.heartbeats, heartbeat(1));
  await sendFor(WARM_UP.seconds, WARM_UP.writes, write);
  idleMs = await measure("idle", 0, heartbeat(0));
  await measure("stale reads, which involve one edge and one hub", 50, staleRead);
  await measure("heartbeats, each with an unrelated load", 50, heartbeat(1));
  await measureAgents(50);
  await measure("writes to the global group", 50, write);
  const total = Number(values.clusters ?? (values.quick ? 0 : 2_500));
  if (total > clusters.length + federation.clusters.length) {
    await registerUpTo(total - federation.clusters.length);
    // Small changes are published after 30 s, so both the wait and the measurement cover one such period.
    await sendFor(REFRESH_SECONDS - SETTLE_SECONDS, total / 10, heartbeat(0.05));
    await measure(`${total} clusters, load moves by up to 0.05`, total / 10, heartbeat(0.05), REFRESH_SECONDS);
  }
} finally {
  await planet.remove();
  rmSync(folder, { recursive: true });
}
const columns = ["load", "per second", "cores", "per event, above idle", "failed"];
printReport({ title: "CPU time of the default planet", machine: thisMachine(), columns, rows, notes: [] }, values.json);

async function registerUpTo(count: number): Promise<void> {
  while (clusters.length < count) {
    const hubs = federation.hubs.slice(0, count - clusters.length);
    await Promise.all(
      hubs.map(async ({ region, coordinates }) => {
        const id = `cpu-${clusters.length}`;
        clusters.push({ id, region, load: 0.1 + 0.4 * random.float() });
        const body = registrationOf(id, coordinates, clusters.length);
        const { status } = await planet.call(region, "/api/clusters", { method: "POST", role: "operator", body });
        if (status >= 300) console.error(`${id} was not registered: ${status}`);
      }),
    );
  }
}

function registrationOf(id: string, coordinates: Coordinates, n: number): object {
  const services = [{ name: `service-${n % 100}` }];
  return { cluster_id: id, coordinates, endpoints: [{ url: "http://127.0.0.1:9" }], services, ttl_ms: 600_000 };
}

function regionFor(n: number): string | null {
  return federation.regions[n % federation.regions.length]?.id ?? null;
}

function write(n: number): ReturnType<Send> {
  return planet.call(regionFor(n), `/api/state/cpu/${n % 100}`, { method: "PUT", role: "operator", body: n });
}

function staleRead(n: number): ReturnType<Send> {
  return planet.call(regionFor(n), `/api/state/cpu/${n % 100}?consistency=stale`, { role: "operator" });
}

/** Each heartbeat moves its cluster's load by up to `step`. */
function heartbeat(step: number): Send {
  return (n) => {
    const cluster = clusters[n % clusters.length] as (typeof clusters)[number];
    cluster.load = Math.abs(cluster.load + step * (2 * random.float() - 1)) % 0.7;
    const request = { method: "PUT", role: "operator", body: { load: cluster.load } } as const;
    return planet.call(cluster.region, `/api/clusters/${cluster.id}/heartbeat`, request);
  };
}

/** Adds a row, and returns the milliseconds of CPU time per second. */
async function measure(name: string, perSecond: number, send: Send, duration = SECONDS): Promise<number> {
  await sendFor(SETTLE_SECONDS, perSecond, send);
  const [before, startedAt] = [runtimeCpuMs(), Date.now()];
  const failed = await sendFor(duration, perSecond, send);
  const [usedMs, seconds] = [runtimeCpuMs() - before, (Date.now() - startedAt) / 1_000];
  const eachMs = (usedMs - idleMs * seconds) / (perSecond * duration);
  rows.push([name, perSecond, (usedMs / seconds / 1_000).toFixed(2), perSecond === 0 ? "-" : span(eachMs), failed]);
  return usedMs / seconds;
}

async function measureAgents(perSecond: number): Promise<void> {
  const agents: AgentSocket[] = [];
  for (let n = 0; n < clusters.length; n++) {
    const { region, coordinates } = federation.hubs[n % federation.hubs.length] as FederationHub;
    const agent = await AgentSocket.open(planet.region(region).url, planet.state.tokens.operator, coordinates);
    // Like a redirected agent, this one stays at its hub.
    await agent.ask({ type: "register", cluster: registrationOf(`agent-${n}`, coordinates, n), redirects: 1 });
    agents.push(agent);
  }
  const send: Send = (n) =>
    (agents[n % agents.length] as AgentSocket).ask({ type: "heartbeat", load: 0.7 * random.float() });
  await sendFor(WARM_UP.seconds, WARM_UP.heartbeats, send);
  await measure("the same over agents' sockets", perSecond, send);
  for (const agent of agents) await agent.leave();
}

/** Returns the number of failed requests. */
async function sendFor(seconds: number, perSecond: number, send: Send): Promise<number> {
  const requests = Array.from({ length: seconds * perSecond }, (_, n) =>
    sleep((1_000 * n) / perSecond).then(() => send(n)),
  );
  const [results] = await Promise.all([Promise.allSettled(requests), sleep(1_000 * seconds)]);
  return results.filter((result) => result.status === "rejected" || result.value.status >= 300).length;
}

/** Counts the processes that run hubs and edges, and not the emulated clusters and network. */
function runtimeCpuMs(): number {
  return planet.state.regions.reduce((sum, { pid }) => {
    const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(" ");
    return sum + TICK_MS * (Number(fields[13]) + Number(fields[14]));
  }, 0);
}
