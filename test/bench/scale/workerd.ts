/**
 * One full region on workerd, with the script of an upload. Two hubs of a second region own the rest of the planet's clusters, whose records arrive
 * by gossip. A peak is the highest of the readings 100 ms apart. A full planet has 180 more local hubs, whose records
 * the region would also store. The part `heap` adds those.
 */

import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import pLimit from "p-limit";
import { stringify } from "yaml";
import { hash32 } from "../../../hub-core/base/random.ts";
import type { Coordinates } from "../../../hub-core/base/types.ts";
import { LOAD_REFRESH_MS } from "../../../hub-core/catalog/registry/health/load-pacer.ts";
import type { ClusterRegistration } from "../../../hub-core/catalog/registry/index.ts";
import { shapeIn } from "../../../infra/cli/commands/run/plan-like.ts";
import { readDeployable } from "../../../infra/deploy/deployable.ts";
import { expectedMemory, inMiB } from "../../../infra/deploy/expected-memory.ts";
import { regionScript, writeScript } from "../../../infra/deploy/region-script.ts";
import { LocalPlanet, until } from "../../planet/local-planet.ts";
import { reservePorts } from "../../ports.ts";
import { processUse } from "../process-use.ts";
import { type Report, span } from "../table.ts";
import { Inspector, liveBytesAt } from "./inspector.ts";
import { bodyOf, clusterOf, HEARTBEAT_MS, idOf, SERVICES, SHAPES, type Size, serviceOf } from "./population.ts";

const FULL = "eu-west";
const REST = "us-east";
const PATIENCE_MS = 300_000;
/** Longer than the run, because heartbeats are sent in one of its phases only. */
const TTL_MS = 3_600_000;
const ROUNDS = 3;
const SAMPLE_EVERY_MS = 100;
const limit = pLimit(16);
/** Answers the checks of all clusters. */
const checked = createServer((_, response) => response.end());

const inFull = (hub: number): Coordinates => ({ latitude: 50 + hub / 10, longitude: -6 });
const inRest = (hub: number): Coordinates => ({ latitude: 39 + hub, longitude: -77 });
const isRedeployed = (number: number): boolean => hash32(`${number}`) % 10 === 0;
const numbers = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);

export async function runRegion(size: Size): Promise<Omit<Report, "machine">[]> {
  const directory = await mkdtemp(join(tmpdir(), "mpreg-scale-"));
  const file = join(directory, "federation.yaml");
  await writeFile(file, stringify(topologyOf(size)));
  const inspector = await reservePorts();
  process.env.MPREG_INSPECT = `${FULL}:${inspector.first}`;
  const planet = await LocalPlanet.at(file);
  try {
    await once(checked.listen(0, "127.0.0.1"), "listening");
    await writeScript(
      join(directory, "script"),
      await regionScript(JSON.stringify((await readDeployable(file)).bundled)),
    );
    // The emulation of the limits would add to the CPU time.
    await planet.start("--platform-limits", "off", "--worker", join(directory, "script/index.js"));
    const title = `A region of ${size.locals + 1} hubs on workerd, with ${size.regions * size.locals * size.each} clusters`;
    const notes = [
      `The profile is \`${size.profile}\`.`,
      "The heap is measured after full garbage collections, and includes all buffers, the code and the edge.",
    ];
    const rows: string[][] = [];
    for await (const row of measure(planet, size, inspector.first)) {
      console.error(row.join(" | "));
      rows.push(row);
    }
    return [{ title, columns: ["", "result"], rows, notes }];
  } finally {
    await planet.remove();
    checked.close();
    inspector.release();
    await rm(directory, { recursive: true, force: true });
  }
}

async function* measure(planet: LocalPlanet, size: Size, inspector: number): AsyncIterable<string[]> {
  const { regions, locals, each, shape = "ordinary", snapshot } = size;
  const own = locals * each;
  const all = regions * locals * each;
  const cpuMs = (): number => processUse([planet.region(FULL).pid]).cpuMs;
  const inspected = `ws://127.0.0.1:${inspector}/edge`;
  const wake = () => ask(planet, FULL, "/api/services?limit=1");
  const heap = async (file?: string): Promise<string> => inMiB(await liveBytesAt(inspected, wake, file));
  /** Returns the highest reading until every hub has all clusters and the edge has routed to all services. */
  const peakOfRestart = async (read: (inspector: Inspector) => Promise<number>): Promise<string> => {
    await planet.kill(FULL);
    await planet.revive(FULL);
    using inspector = await Inspector.at(inspected, wake);
    const done = synced(planet, all).then(() => routeToAll(planet));
    let peak = 0;
    do peak = Math.max(peak, await read(inspector));
    while (!(await Promise.race([done.then(() => true), sleep(SAMPLE_EVERY_MS)])));
    return inMiB(peak);
  };
  const register = (region: string, number: number): Promise<unknown> => {
    const at = region === FULL ? inFull(number % locals) : inRest(number % 2);
    const cluster = SHAPES[shape](clusterOf(number, at, `http://127.0.0.1:${(checked.address() as AddressInfo).port}`));
    return ask(planet, region, "/api/clusters", "POST", { ...bodyOf(cluster), region, ttl_ms: TTL_MS });
  };
  await planet.kill(FULL);
  await limit.map(numbers(own, all), (number) => register(REST, number));
  await planet.revive(FULL);
  await synced(planet, all - own);

  let before = cpuMs();
  await limit.map(numbers(0, own), (number) => register(FULL, number));
  await synced(planet, all);
  yield ["CPU time of a registration, in the whole region", span((cpuMs() - before) / own)];

  // The first load of each cluster is a change that every hub must hear of.
  await sendHeartbeats(planet, own);
  await sleep(HEARTBEAT_MS);
  before = cpuMs();
  for (let round = 0; round < ROUNDS; round++) await sendHeartbeats(planet, own);
  yield ["CPU time of a heartbeat over HTTP, with the idle work", span((cpuMs() - before) / own / ROUNDS)];
  yield ["heap before the first route", await heap()];

  await routeToAll(planet);
  const redeployed = numbers(0, all).filter(isRedeployed);
  await limit.map(redeployed, async (number) => {
    const region = number < own ? FULL : REST;
    await register(region, all + number);
    await ask(planet, region, `/api/clusters/${idOf(number)}`, "DELETE");
  });
  await synced(planet, all);
  await listAll(planet, all);
  await routeToAll(planet);
  yield ["heap after new ids for a tenth, a listing, and routes to all services", await heap(snapshot)];
  const status = (await ask(planet, FULL, "/api/status")) as { region_memory: { used: number } };
  yield ["estimate of /api/status", inMiB(status.region_memory.used)];
  yield ["prediction of plan --like", await predicted(planet, size, SHAPES[shape](clusterOf(all, inFull(0))))];

  const failedBefore = await failuresIn(planet);
  await planet.kill(FULL);
  const killedAt = performance.now();
  await planet.revive(FULL);
  await synced(planet, all);
  yield ["after a kill, every hub has all clusters", span(performance.now() - killedAt)];
  yield ["CPU time until then", span(cpuMs())];
  await sleep(LOAD_REFRESH_MS);
  await sendHeartbeats(planet, own, (number) => (isRedeployed(number) ? all + number : number));
  await synced(planet, all);
  yield ["hubs taken for failed after that restart", `${(await failuresIn(planet)) - failedBefore}`];
  yield ["heap after that restart", await heap()];
  yield ["peak during another restart and routes to all services", await peakOfRestart((it) => it.liveBytes())];
  yield ["the same without forced collections, so with garbage", await peakOfRestart((it) => it.usedBytes())];
}

async function failuresIn({ stateDir }: LocalPlanet): Promise<number> {
  return (await readFile(join(stateDir, "logs", `${FULL}.log`), "utf8")).split('"member_failed"').length - 1;
}

/** `plan` assumes that all hubs own equally many clusters, so it gets the planet whose records the second region holds. */
async function predicted({ stateDir }: LocalPlanet, size: Size, like: ClusterRegistration): Promise<string> {
  const clusters = size.regions * size.locals * size.each;
  const topology = join(stateDir, "planned.yaml");
  await writeFile(topology, stringify(topologyOf(size, size.regions - 1)));
  const file = join(stateDir, "like.json");
  await writeFile(file, JSON.stringify(bodyOf(like)));
  const { federation } = await readDeployable(topology);
  const shape = await shapeIn(file, federation);
  const bytes = expectedMemory(federation, clusters, shape).find(({ region }) => region === FULL)?.bytes ?? 0;
  return `${inMiB(bytes)} for records of ${shape.bytes} bytes`;
}

/** Consul's list of services makes the edge mirror the whole catalog. */
async function routeToAll(planet: LocalPlanet): Promise<void> {
  await ask(planet, FULL, "/v1/catalog/services");
  for (const number of numbers(0, SERVICES)) await ask(planet, FULL, `/api/route?service=${serviceOf(number)}`);
}

async function listAll(planet: LocalPlanet, expected: number): Promise<void> {
  let listed = 0;
  for (let cursor: string | null = ""; cursor !== null;) {
    const path: string = `/api/clusters?limit=500${cursor && `&cursor=${cursor}`}`;
    const page = (await ask(planet, FULL, path)) as { clusters: unknown[]; next_cursor: string | null };
    listed += page.clusters.length;
    cursor = page.next_cursor;
  }
  if (listed !== expected) throw new Error(`The listing has ${listed} of ${expected} clusters.`);
}

function topologyOf({ locals, profile }: Size, moreRegions = 0): object {
  const hub = (
    id: string,
    region: string,
    hub_tier: string,
    coordinates: Coordinates,
    parent_hub?: string,
  ): object => ({
    ...{ id, region, hub_tier, coordinates, parent_hub },
  });
  const large = [FULL, ...numbers(0, moreRegions).map((number) => `region-${number}`)];
  return {
    federation: { name: "scale", profile },
    limits: { max_clusters: 10_000, max_regional_hubs: moreRegions + 10, max_writes_per_second: 100_000 },
    regions: [{ id: REST, coordinates: inRest(0) }, ...large.map((id) => ({ id, coordinates: inFull(0) }))],
    hubs: [
      hub("global", REST, "global", inRest(0)),
      hub("rest", REST, "regional", inRest(1), "global"),
      ...large.flatMap((region) => [
        hub(`regional-${region}`, region, "regional", inFull(-1), "global"),
        ...numbers(0, locals).map((i) => hub(`local-${region}-${i}`, region, "local", inFull(i), `regional-${region}`)),
      ]),
    ],
  };
}

async function sendHeartbeats(
  planet: LocalPlanet,
  clusters: number,
  current = (number: number): number => number,
): Promise<void> {
  const send = async (number: number): Promise<void> => {
    await sleep((HEARTBEAT_MS * number) / clusters);
    await limit(() => ask(planet, FULL, `/api/clusters/${idOf(current(number))}/heartbeat`, "PUT", { load: 0.3 }));
  };
  await Promise.all(numbers(0, clusters).map(send));
}

async function synced(planet: LocalPlanet, clusters: number): Promise<void> {
  for (const hub of planet.region(FULL).hubs)
    await until(`${hub} has ${clusters} clusters`, PATIENCE_MS, async () => {
      const status = (await ask(planet, FULL, `/hubs/${hub}/api/status`)) as { catalog: { clusters: number } };
      return status.catalog.clusters === clusters;
    });
}

/** Repeats the request while the region is too busy for it. */
async function ask(planet: LocalPlanet, region: string, path: string, method = "GET", body?: object): Promise<unknown> {
  const answer = await until(path, PATIENCE_MS, async () => {
    const got = await planet.call(region, path, { role: "operator", method, body, timeoutMs: PATIENCE_MS });
    return got.status !== 503 && got.status !== 429 && got;
  });
  if (answer.status >= 300) throw new Error(`${path}: ${answer.status} ${JSON.stringify(answer.body)}`);
  return answer.body;
}
