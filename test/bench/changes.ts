/**
 * Measures CPU time and bytes in a full catalog: of a registration, a local router's update, watch events and a restore.
 *   node test/bench/changes.ts [--quick] [--json] [--only=writes,router,watchers,restore] [--clusters=N] [--command=PATH]
 * `--command` names the mpreg.js of another version.
 */
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, get, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import pLimit from "p-limit";
import { stringify } from "yaml";
import { LocalRouter } from "../../client/local/router.ts";
import { LocalPlanet, until } from "../planet/local-planet.ts";
import { processUse } from "./process-use.ts";
import { bodyOf, clusterOf, idOf } from "./scale/population.ts";
import { printReport, span, thisMachine } from "./table.ts";

const { values: flags } = parseArgs({
  options: {
    quick: { type: "boolean" },
    json: { type: "boolean", default: false },
    only: { type: "string", default: "writes,router,watchers,restore" },
    clusters: { type: "string" },
    command: { type: "string" },
  },
});
const CLUSTERS = Number(flags.clusters ?? (flags.quick ? 1_000 : 20_000));
const WATCHERS = flags.quick ? 200 : 2_000;
const SAMPLE = Math.ceil(CLUSTERS / 20);
const EVENTS = 100;
const EVENT_SPACING_MS = 100;
const PATIENCE_MS = 300_000;
const REGION = "eu-west";
const REGIONS = [REGION, "eu-north"];
const HUBS = ["west", "north", "global"];
const limit = pLimit(12);

const placeOf = (number: number) => ({ latitude: 50 + (number % REGIONS.length), longitude: -6 });
const numbers = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);
const regionOf = (number: number): string | undefined => REGIONS[number % REGIONS.length];
const pathOf = (number: number): string => `/api/clusters/${idOf(number)}`;

const directory = await mkdtemp(join(tmpdir(), "mpreg-changes-"));
const rows: string[][] = [];
let sliceBytes = 0;
/** Answers the clusters' checks, and counts the uncompressed answers that it passes to the local router. */
const server = createServer(async (request, response) => {
  if (request.method !== "POST") return void response.end();
  const answer = JSON.stringify(await ask("POST", "/api/catalog/slice", await json(request)));
  sliceBytes += answer.length;
  response.setHeader("content-type", "application/json").end(answer);
}).listen(0, "127.0.0.1");
await once(server, "listening");
const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

async function emptyPlanet(): Promise<LocalPlanet> {
  const file = join(directory, "federation.yaml");
  const hubs = [
    { id: "global", region: REGION, hub_tier: "global", coordinates: { latitude: 45, longitude: -6 } },
    ...REGIONS.map((region, n) => ({ id: HUBS[n], region, hub_tier: "regional", parent_hub: "global" })),
  ];
  const limits = { max_clusters: 10_000, max_writes_per_second: 100_000 };
  const regions = REGIONS.map((id, n) => ({ id, coordinates: placeOf(n) }));
  await writeFile(file, stringify({ federation: { name: "changes", profile: "responsive" }, limits, regions, hubs }));
  const own = await LocalPlanet.at(file);
  const started = flags.command ? own.runBy(flags.command) : own;
  // The emulation of the limits would add to the CPU time.
  await started.start("--platform-limits", "off");
  return started;
}

function report(...row: string[]): void {
  console.error(row.join(" | "));
  rows.push(row);
}

async function cpuMsOf(work: () => Promise<unknown>): Promise<number> {
  const cpuMs = (): number => processUse(REGIONS.map((id) => planet.region(id).pid)).cpuMs;
  const before = cpuMs();
  await work();
  return cpuMs() - before;
}

/** Repeats the request while the region is too busy for it. */
async function ask(method: string, path: string, body?: unknown, region = REGION): Promise<unknown> {
  const answer = await until(path, PATIENCE_MS, async () => {
    const got = await planet.call(region, path, { role: "operator", method, body });
    return got.status !== 503 && got.status !== 429 && got;
  });
  if (answer.status >= 300) throw new Error(`${path}: ${answer.status} ${JSON.stringify(answer.body)}`);
  return answer.body;
}

function register(number: number): Promise<unknown> {
  return ask("POST", "/api/clusters", bodyOf(clusterOf(number, placeOf(number), origin)), regionOf(number));
}

async function allHubsHave(clusters: number): Promise<void> {
  for (const hub of HUBS)
    await until(`${hub} has ${clusters} clusters`, PATIENCE_MS, async () => {
      const { catalog } = (await ask("GET", `/hubs/${hub}/api/status`)) as { catalog: { clusters: number } };
      return catalog.clusters === clusters;
    });
}

const WRITES = {
  registration: register,
  "change of load": (number: number) => ask("PUT", `${pathOf(number)}/heartbeat`, { load: 0.5 }, regionOf(number)),
  removal: (number: number) => ask("DELETE", pathOf(number), undefined, regionOf(number)),
};

/** Returns the CPU time of each kind of write. The clusters are gone afterwards. */
async function costsOfWrites(first: number): Promise<number[]> {
  const costs: number[] = [];
  for (const write of Object.values(WRITES))
    costs.push((await cpuMsOf(() => limit.map(numbers(first, first + SAMPLE), write))) / SAMPLE);
  return costs;
}

async function fillAndMeasureWrites(): Promise<void> {
  await limit.map(numbers(0, SAMPLE), register);
  // The first round runs code that is not optimized yet, which would flatter the ratio.
  await costsOfWrites(CLUSTERS);
  const early = await costsOfWrites(CLUSTERS + SAMPLE);
  await limit.map(numbers(SAMPLE, CLUSTERS - SAMPLE), register);
  await allHubsHave(CLUSTERS - SAMPLE);
  const late = await costsOfWrites(CLUSTERS + 2 * SAMPLE);
  for (const [i, name] of Object.keys(WRITES).entries()) {
    const a = early[i] ?? 0;
    const b = late[i] ?? 0;
    report(`CPU time of an early and a late ${name}`, `${span(a)}, ${span(b)}: ${(b / a).toFixed(2)} times`);
  }
  await limit.map(numbers(CLUSTERS - SAMPLE, CLUSTERS), register);
}

async function measureRouter(): Promise<void> {
  const stop = new AbortController();
  const services = clusterOf(0, placeOf(0)).services.map(({ name }) => name);
  const edges = { edges: [origin], timeoutMs: PATIENCE_MS };
  const router = new LocalRouter(edges, { services, refreshMs: PATIENCE_MS, signal: stop.signal });
  const update = async (): Promise<number> => {
    sliceBytes = 0;
    await router.update();
    if (router.failure) throw router.failure;
    return sliceBytes;
  };
  report(`bytes of a local router's first copy of ${services.length} services`, String(await update()));
  await sleep(5_000);
  await update();
  report("bytes of an update without a change", String(await update()));
  for (const name of ["change of load", "removal", "registration"] as const) {
    await WRITES[name](0);
    await sleep(5_000);
    report(`bytes of an update with one ${name}`, String(await update()));
    if (router.endpointsOf(idOf(0)).length > 0 === (name === "removal")) throw new Error(`the ${name} is missing`);
  }
  stop.abort();
}

async function measureWatchers(): Promise<void> {
  const headers = { authorization: `Bearer ${planet.state.tokens.viewer}` };
  let events = 0;
  const open = async (): Promise<IncomingMessage | false> => {
    const url = `${planet.region(REGION).url}/api/watch?kinds=clusters`;
    const [stream] = (await once(get(url, { headers, agent: false }), "response")) as [IncomingMessage];
    let rest = "";
    stream.setEncoding("utf8").on("data", (text: string) => {
      const lines = (rest + text).split("\n");
      rest = lines.pop() ?? "";
      events += lines.filter((line) => line.includes('"state":"draining"')).length;
    });
    return stream.statusCode === 200 && stream;
  };
  const streams = await limit.map(numbers(0, WATCHERS), () => until("a watch opens", PATIENCE_MS, open));
  const startedAt = performance.now();
  const cpuMs = await cpuMsOf(async () => {
    const drain = (number: number): Promise<unknown> => ask("POST", `${pathOf(number)}/drain`, {}, regionOf(number));
    await Promise.all(numbers(0, EVENTS).map((number) => sleep(number * EVENT_SPACING_MS).then(() => drain(number))));
    await until("every watcher has every event", PATIENCE_MS, async () => events >= EVENTS * WATCHERS);
  });
  const elapsed = span(performance.now() - startedAt);
  report(`CPU time of ${EVENTS} events for ${WATCHERS} watchers`, `${span(cpuMs)} in ${elapsed}`);
  for (const stream of streams) stream.destroy();
}

async function measureRestore(): Promise<void> {
  const file = join(directory, "backup");
  report("CPU time of a backup", span(await cpuMsOf(() => planet.mpregJson("backup", file, "--plain"))));
  await planet.remove();
  planet = await emptyPlanet();
  const cpuMs = await cpuMsOf(async () => {
    await planet.mpregJson("restore", file);
    await allHubsHave(CLUSTERS);
  });
  report("CPU time of a restore", span(cpuMs));
}

let planet = await emptyPlanet();
try {
  const parts = flags.only.split(",");
  await (parts.includes("writes") ? fillAndMeasureWrites() : limit.map(numbers(0, CLUSTERS), register));
  await allHubsHave(CLUSTERS);
  if (parts.includes("router")) await measureRouter();
  if (parts.includes("watchers")) await measureWatchers();
  if (parts.includes("restore")) await measureRestore();
} finally {
  await planet.remove();
  server.close();
  await rm(directory, { recursive: true, force: true });
}
const notes = ["The CPU time is that of both regions' workerd, with their edges and three hubs."];
const title = `Changes in a catalog of ${CLUSTERS} clusters`;
printReport({ title, machine: thisMachine(), columns: ["", "result"], rows, notes }, flags.json);
