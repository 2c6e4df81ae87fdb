/**
 * Compares MPREG with etcd, Consul, nginx, HAProxy and Traefik on loopback, and prints Markdown tables. Needs Linux.
 *   node test/bench/comparison.ts [--only=writes,reads,watches,look-ups,proxy,failover] [--quick] [--json]
 * `--only=consul` measures only the look-ups through Consul's API, and needs no other program than Consul.
 *
 * etcd, Consul and MPREG each have three members, without TLS. Only MPREG verifies a token with each request, except for
 * routes and the proxy. Clients are spread over the members, keep their connections and send requests back to back.
 * A single client connects to the leader. The rows of a table take turns, because the machine's speed varies.
 * In the fastest rows, the clients' own CPU time limits the rate. The column "CPU time" counts only the servers.
 *
 * Keys: values have 100 bytes, and all systems sync their log to disk. Consul has `raft_multiplier: 1` and `consistent`
 * reads. MPREG's write limit and Consul's connection limit are raised. With gRPC and sessions, the clients of a member
 * share one connection, but each watcher has its own.
 *
 * Proxy: MPREG's requests go through one node, whose gate and runtime have one thread each. The others may use all cores.
 *
 * Failover: checks run every second, one failure removes an instance, and etcd's leases last 2 s. The proxies also react
 * to failed connections. MPREG retries each affected request, and the benchmark ends if one fails. Retries are off in the
 * other proxies, so that each attempt to use the killed instance shows up as a failed request.
 */
import { once } from "node:events";
import { parseArgs } from "node:util";
import { Workspace } from "../interop/workspace.ts";
import { startConsul } from "./comparison/consul.ts";
import { etcdSystem } from "./comparison/etcd.ts";
import { startEtcd } from "./comparison/etcd-members.ts";
import { inService, killFirstInstance } from "./comparison/failover.ts";
import { Lab } from "./comparison/lab.ts";
import { mpregSystem } from "./comparison/mpreg.ts";
import { missingPrograms, versions } from "./comparison/programs.ts";
import { proxyAt, startProxies } from "./comparison/proxies.ts";
import { type Service, startInstance } from "./comparison/services.ts";
import type { Balancer, Contender, Store, System } from "./comparison/system.ts";
import { type Result, type Schedule, takeTurns, type Workload } from "./comparison/turns.ts";
import { lookUps, proxiedRequests, reads, WATCHERS, watches, writes } from "./comparison/workloads.ts";
import { median, printReport, quantile, thisMachine } from "./table.ts";

const TABLES = ["writes", "reads", "watches", "look-ups", "proxy", "failover"];
const { values } = parseArgs({
  options: {
    only: { type: "string", default: TABLES.join() },
    quick: { type: "boolean", default: false },
    json: { type: "boolean", default: false },
  },
});
const wanted = values.only.split(",");
const isOnlyConsul = values.only === "consul";
const QUICK = values.quick && { warmUpMs: 100, turnMs: 300, rounds: 1 };
const MANY_CLIENTS: Schedule = { clients: 64, warmUpMs: 4_000, turnMs: 500, rounds: 5, ...QUICK };
const ONE_CLIENT: Schedule = { clients: 1, warmUpMs: 0, turnMs: 200, rounds: 3, ...QUICK };
const ONE_WRITER: Schedule = { clients: 1, warmUpMs: 1_000, turnMs: 1_200, rounds: 2, ...QUICK };
const KILLS = values.quick ? 1 : 9;

const obstacles = [
  ...wanted
    .filter((name) => !isOnlyConsul && !TABLES.includes(name))
    .map((name) => `There is no table "${name}". Choose from ${TABLES.join(", ")}, or only consul.`),
  ...missingPrograms().flatMap(({ name, message }) => (isOnlyConsul && name !== "consul" ? [] : message)),
];
if (obstacles.length > 0) {
  console.error(obstacles.join("\n"));
  process.exit(2);
}

const notes: string[] = [];
const workspace = new Workspace();
// The workspace's programs have their own process groups, so they would outlive an interrupted run.
const interrupted = Promise.race([once(process, "SIGINT"), once(process, "SIGTERM")]);
const starting = [isOnlyConsul ? null : startEtcd(), Lab.start()] as const;
try {
  const signal = await Promise.race([isOnlyConsul ? compareWithConsul() : compare(), interrupted]);
  if (signal) process.exitCode = 1;
} catch (error) {
  workspace.printOutput();
  console.error(error);
  process.exitCode = 1;
}
await Promise.allSettled(starting.map(async (group) => (await group)?.stop()));
await workspace.remove();
process.exit();

async function compare(): Promise<undefined> {
  const [etcd, lab, consul] = await Promise.all([...starting, startConsul(workspace)]);
  if (!etcd) throw new Error("etcd --version failed");
  const mpreg = await mpregSystem(lab);
  const systems = [etcdSystem(etcd), consul, mpreg];
  notes.push([`etcd ${etcd.version}`, ...(await versions(workspace))].join(", "));

  const stores = systems.flatMap((system) => system.stores);
  if (wanted.includes("writes")) await throughput("writes", stores, writes);
  if (wanted.includes("reads")) await throughput("linearizable reads", stores, reads);
  if (wanted.includes("watches")) await fanOut(stores);
  if (!["look-ups", "proxy", "failover"].some((name) => wanted.includes(name))) return;

  // Each kill has its own service, so that no system remembers an earlier failure.
  const survivors = [await startInstance(workspace), await startInstance(workspace)];
  const startService = async (name: string): Promise<Service> => ({
    name,
    instances: [await startInstance(workspace), ...survivors],
  });
  const steady = await startService("steady");
  const doomed = await Promise.all(Array.from({ length: KILLS }, (_, n) => startService(`doomed-${n}`)));
  const catalogs = systems.flatMap((system) => system.catalogs);
  const proxies = [...(await startProxies(workspace, [steady, ...doomed])), mpreg.proxy];
  const balancers = [...catalogs, ...proxies];
  await offer(systems, balancers, steady);
  if (wanted.includes("look-ups")) await throughput("look-ups", catalogs, lookUps(steady));
  if (wanted.includes("proxy")) {
    const [{ port, pid }] = steady.instances;
    await throughput("proxied requests", [...proxies, proxyAt("no proxy", port, pid)], proxiedRequests(steady));
  }
  if (wanted.includes("failover")) {
    await Promise.all(doomed.map((service) => offer(systems, balancers, service)));
    await failover(balancers, doomed);
  }
}

async function compareWithConsul(): Promise<undefined> {
  const [lab, consul] = await Promise.all([starting[1], startConsul(workspace)]);
  const systems = [consul, await mpregSystem(lab)];
  const first = await startInstance(workspace);
  const second = await startInstance(workspace);
  const third = await startInstance(workspace);
  const service: Service = { name: "steady", instances: [first, second, third] };
  const catalogs = systems.flatMap((system) => system.catalogs);
  await offer(systems, catalogs, service);
  await throughput("look-ups", catalogs, lookUps(service));
}

async function offer(systems: readonly System[], balancers: readonly Balancer[], service: Service): Promise<void> {
  await Promise.all(systems.map((system) => system.register(service)));
  await inService(balancers, service);
}

async function throughput<Target extends Contender>(
  title: string,
  contenders: readonly Target[],
  workload: Workload<Target>,
): Promise<void> {
  const loaded = await takeTurns(contenders, workload, MANY_CLIENTS);
  const alone = await takeTurns(contenders, workload, ONE_CLIENT);
  const rate = ({ rates }: Result, share = 0.5): string => rounded(quantile(rates, share), 3);
  printTable(
    [title, `per second, ${MANY_CLIENTS.clients} clients`, "ratio", "p99", "CPU time", "median, 1 client"],
    loaded.map((result, row) => [
      result.name,
      `${rate(result)} (${rate(result, 0)}–${rate(result, 1)})`,
      (median(result.rates) / median((loaded[0] as Result).rates)).toFixed(2),
      ms(quantile(result.latencies, 0.99)),
      `${rounded((1_000 * result.cpuMs) / result.latencies.length, 2)} µs`,
      ms(median((alone[row] as Result).latencies)),
    ]),
  );
}

async function fanOut(stores: readonly Store[]): Promise<void> {
  const results = await takeTurns(stores, watches, ONE_WRITER);
  printTable(
    [`a write reaches ${WATCHERS} watchers`, "writes", "median", "worst", "CPU time"],
    results.map(({ name, latencies, cpuMs }) => [
      name,
      String(latencies.length),
      ...[median(latencies), Math.max(...latencies), cpuMs / latencies.length].map(ms),
    ]),
  );
}

async function failover(balancers: readonly Balancer[], services: readonly Service[]): Promise<void> {
  const trials: number[][] = [];
  for (const service of services) trials.push(await killFirstInstance(balancers, service));
  printTable(
    ["last use of a killed instance", "best", "median", `worst of ${trials.length}`],
    balancers.map(({ name }, row) => {
      const times = trials.map((trial) => trial[row] as number);
      return [name, ...[0, 0.5, 1].map((share) => ms(quantile(times, share)))];
    }),
  );
}

function printTable(columns: readonly [string, ...string[]], rows: readonly string[][]): void {
  printReport({ title: columns[0], machine: thisMachine(), columns, rows, notes }, values.json);
}

function ms(value: number): string {
  return `${rounded(value, 2)} ms`;
}

function rounded(value: number, digits: number): string {
  return value.toLocaleString("en", { maximumSignificantDigits: digits });
}
