/** `npm run cpu-per-event`: the CPU time that the default planet spends on a heartbeat or a write. Needs Linux. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Random } from "../../hub-core/common/random.ts";
import { loadTopology } from "../../infra/local/topology.ts";
import { LocalPlanet } from "../planet/local-planet.ts";

const TOPOLOGY = join(import.meta.dirname, "../../infra/topologies/planet.yaml");
const WARM_UP_SECONDS = 10;
const SECONDS = 10;
/** Linux reports CPU time in hundredths of a second. */
const TICK_MS = 10;

type Send = (n: number) => Promise<{ readonly status: number }>;

const { values } = parseArgs({ options: { clusters: { type: "string", default: "2480" } } });
// Enforcing the limits locally costs CPU time that neither the platform nor a node spends.
process.env.MPREG_PLATFORM_LIMITS ??= "off";
const federation = await loadTopology(TOPOLOGY);
const planet = await LocalPlanet.at(TOPOLOGY);
const random = new Random(1);
const clusters: { readonly id: string; readonly region: string; load: number }[] = [];
let idleMs = 0;

try {
  const { regions } = await planet.start();
  idleMs = await measure("idle", 0, heartbeat(0));
  await registerUpTo(50);
  await measure("heartbeats, each with an unrelated load", 50, heartbeat(1));
  await measure("writes to the global group", 50, (n) =>
    planet.call(regions[n % regions.length]?.region ?? null, `/api/state/cpu/${n % 100}`, {
      method: "PUT",
      role: "operator",
      body: n,
    }),
  );
  const total = Number(values.clusters);
  if (total > clusters.length + federation.clusters.length) {
    await registerUpTo(total - federation.clusters.length);
    await measure(`${total} clusters, first heartbeats`, total / 10, heartbeat(0.05));
    await measure(`${total} clusters, load moves by up to 0.05`, total / 10, heartbeat(0.05));
  }
} finally {
  await planet.remove();
}

async function registerUpTo(count: number): Promise<void> {
  while (clusters.length < count) {
    const hubs = federation.hubs.slice(0, count - clusters.length);
    await Promise.all(
      hubs.map(async ({ region, coordinates }) => {
        const id = `cpu-${clusters.length}`;
        clusters.push({ id, region, load: 0.1 + 0.4 * random.float() });
        const services = [{ name: `service-${clusters.length % 100}` }];
        const body = {
          cluster_id: id,
          coordinates,
          endpoints: [{ url: "http://127.0.0.1:9" }],
          services,
          ttl_ms: 600_000,
        };
        const { status } = await planet.call(region, "/api/clusters", { method: "POST", role: "operator", body });
        if (status >= 300) console.error(`${id} was not registered: ${status}`);
      }),
    );
  }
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

/** Prints one result, and returns the milliseconds of CPU time per second. */
async function measure(name: string, perSecond: number, send: Send): Promise<number> {
  await sendFor(WARM_UP_SECONDS, perSecond, send);
  const [before, startedAt] = [runtimeCpuMs(), Date.now()];
  const failed = await sendFor(SECONDS, perSecond, send);
  const [usedMs, seconds] = [runtimeCpuMs() - before, (Date.now() - startedAt) / 1_000];
  const eachMs = (usedMs - idleMs * seconds) / (perSecond * SECONDS);
  const each = perSecond === 0 ? "" : ` at ${perSecond}/s, ${eachMs.toFixed(1)} ms each above idle, ${failed} failed`;
  console.log(`${name}: ${(usedMs / seconds / 1_000).toFixed(2)} cores${each}`);
  return usedMs / seconds;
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
