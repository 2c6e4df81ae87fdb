/** Starts the largest topology, gives it as many ordinary clusters as the machine carries, and kills a region. */
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { availableParallelism, loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parse } from "yaml";
import type { Coordinates } from "../../../hub-core/base/types.ts";
import { LocalPlanet, type RegistryStatus, until } from "../../planet/local-planet.ts";
import { processUse } from "../process-use.ts";
import { bodyOf, clusterOf, serviceOf } from "../scale/population.ts";
import { type Report, span } from "../table.ts";

interface Plan {
  readonly regions: number;
  /** The wait before the idle hubs are measured. */
  readonly idleMs: number;
  /** No further clusters are registered after this time. With 0, the run ends before the first. */
  readonly fillMs: number;
}

interface Region {
  readonly id: string;
  readonly coordinates: Coordinates;
}

const LARGEST = join(import.meta.dirname, "../../../infra/topologies/largest.yaml");
const PATIENCE_MS = 300_000;
/** Three beats, in which each cluster is checked once. */
const WINDOW_MS = 27_000;
const CHECK_TIMES = { intervalMs: 30_000, timeoutMs: 5_000 };
/** Clusters for each region: in one round of registrations, between two measurements, and at most. */
const ROUND = 20;
const STEP = 200;
const MOST = 2_000;
/** The rest of the cores is needed for the loss of a region. */
const USABLE = 0.5;

export async function runHubs(plan: Plan): Promise<Omit<Report, "machine">> {
  const whole = parse(await readFile(LARGEST, "utf8")) as { regions: Region[]; hubs: { region: string }[] };
  const regions = whole.regions.slice(0, plan.regions);
  const hubs = whole.hubs.filter(({ region }) => regions.some(({ id }) => id === region));
  const directory = await mkdtemp(join(tmpdir(), "mpreg-largest-"));
  const file = join(directory, "federation.yaml");
  await writeFile(file, JSON.stringify({ ...whole, regions, hubs }));
  const run = new Run(await LocalPlanet.at(file), regions);
  try {
    await run.start(hubs.length, plan.idleMs);
    if (plan.fillMs > 0) await run.loseRegion(await run.fill(plan.fillMs));
    const notes = ["CPU time and memory are those of all processes of the planet, unless the row names a hub."];
    return { title: `${hubs.length} hubs on workerd`, columns: ["", "result", "load average"], rows: run.rows, notes };
  } finally {
    await run.remove();
    await rm(directory, { recursive: true });
  }
}

class Run {
  readonly rows: string[][] = [];
  readonly #planet: LocalPlanet;
  readonly #regions: readonly Region[];
  /** Answer the checks of each region's clusters. */
  readonly #servers: readonly Server[];

  constructor(planet: LocalPlanet, regions: readonly Region[]) {
    this.#planet = planet;
    this.#regions = regions;
    this.#servers = regions.map(() => createServer((_, response) => response.end()));
  }

  async start(hubs: number, idleMs: number): Promise<void> {
    const began = performance.now();
    const { regions } = await this.#planet.start();
    await this.#write();
    this.#note("start, until a write is accepted", span(performance.now() - began));
    this.#note("CPU time of the start", span(this.#use().cpuMs));
    await sleep(idleMs);
    const cores = await coresOf(regions.map(({ pid }) => pid));
    this.#note("CPU time of an idle hub in a second", `${((1_000 * cores) / hubs).toFixed(2)} ms`);
    this.#note("memory without clusters", this.#memory());
  }

  /** Returns the number of clusters in each region. */
  async fill(withinMs: number): Promise<number> {
    await Promise.all(this.#servers.map((server) => once(server.listen(0, "127.0.0.1"), "listening")));
    const endsAt = performance.now() + withinMs;
    for (let each = 0; ;) {
      const from = each;
      const before = this.#use().cpuMs;
      do {
        for (const index of this.#regions.keys()) await this.#register(index, each);
        each += ROUND;
      } while (each % STEP !== 0 && performance.now() < endsAt);
      const all = each * this.#regions.length;
      await this.#healthy(this.#regions, all);
      const costMs = (this.#use().cpuMs - before) / (each - from) / this.#regions.length;
      const cores = await coresOf([this.#planet.state.supervisor.pid]);
      this.#note(`${all} clusters`, `${cores.toFixed(2)} cores, ${this.#memory()}, ${span(costMs)} for a registration`);
      const isBusy = cores > USABLE * availableParallelism();
      if (!isBusy && each < MOST && performance.now() < endsAt) continue;
      this.#note("further clusters would exceed", isBusy ? "half of the cores" : each < MOST ? "--fill" : "the limits");
      return each;
    }
  }

  async loseRegion(each: number): Promise<void> {
    const [victim, ...others] = this.#regions.toReversed() as [Region, ...Region[]];
    const server = this.#servers.at(-1) as Server;
    const { port } = server.address() as AddressInfo;
    await this.#routes(others, victim, true);
    let since = performance.now();
    const timed = (what: string, done: Promise<unknown>): Promise<void> =>
      done.then(() => this.#note(what, span(performance.now() - since)));
    await this.#planet.kill(victim.id);
    server.close().closeAllConnections();
    await Promise.all([
      timed("region killed: a write is accepted", this.#write()),
      timed("region killed: no other region routes its clients there", this.#routes(others, victim, false)),
    ]);
    await once(server.listen(port, "127.0.0.1"), "listening");
    since = performance.now();
    await timed("region started: its hubs answer", this.#planet.revive(victim.id));
    await timed("region started: every region routes its clients there", this.#routes(this.#regions, victim, true));
    await timed("region started: all clusters are healthy", this.#healthy(this.#regions, each * this.#regions.length));
  }

  async remove(): Promise<void> {
    await this.#planet.remove();
    for (const server of this.#servers) server.close().closeAllConnections();
  }

  async #register(index: number, from: number): Promise<void> {
    const { id, coordinates } = this.#regions[index] as Region;
    const origin = `http://127.0.0.1:${((this.#servers[index] as Server).address() as AddressInfo).port}`;
    const numbers = Array.from({ length: ROUND }, (_, i) => index * MOST + from + i);
    await Promise.all(
      numbers.map((number) => {
        const cluster = clusterOf(number, coordinates, origin);
        const healthCheck = { url: cluster.healthCheck?.url ?? origin, ...CHECK_TIMES };
        return this.#ask(id, "/api/clusters", "POST", { ...bodyOf({ ...cluster, healthCheck }), region: id });
      }),
    );
  }

  #healthy(regions: readonly Region[], count: number): Promise<void> {
    return this.#everywhere<RegistryStatus>(
      regions,
      "/api/registry/status",
      ({ clusters }) => clusters.healthy === count,
    );
  }

  #routes(regions: readonly Region[], { id, coordinates }: Region, isChosen: boolean): Promise<void> {
    const path = `/api/route?service=${serviceOf(0)}&from=${coordinates.latitude},${coordinates.longitude}`;
    return this.#everywhere<{ chosen: { region: string } }>(
      regions,
      path,
      ({ chosen }) => (chosen.region === id) === isChosen,
    );
  }

  /** Polls one region at a time, so that the polls add little load. */
  async #everywhere<T>(regions: readonly Region[], path: string, holds: (answer: T) => boolean): Promise<void> {
    for (const { id } of regions)
      await until(
        `${path} in ${id}`,
        PATIENCE_MS,
        async () => holds((await this.#ask(id, path)) as T) || sleep(400, false),
      );
  }

  #write(): Promise<unknown> {
    return this.#ask(null, "/api/state/benchmark", "PUT", 1);
  }

  /** Repeats the request while the planet is too busy for it. */
  async #ask(region: string | null, path: string, method = "GET", body?: unknown): Promise<unknown> {
    const answer = await until(path, PATIENCE_MS, async () => {
      const got = await this.#planet.call(region, path, { role: "operator", method, body, timeoutMs: 30_000 });
      if (![429, 502, 503, 504].includes(got.status)) return got;
      await sleep(1_000);
      throw new Error(JSON.stringify(got.body));
    });
    if (answer.status >= 300) throw new Error(`${path}: ${answer.status} ${JSON.stringify(answer.body)}`);
    return answer.body;
  }

  #use(): ReturnType<typeof processUse> {
    return processUse([this.#planet.state.supervisor.pid]);
  }

  #memory(): string {
    return `${(this.#use().residentMiB / 1_024).toFixed(1)} GiB`;
  }

  #note(what: string, result: string): void {
    const row = [what, result, (loadavg()[0] ?? 0).toFixed(1)];
    console.error(row.join(" | "));
    this.rows.push(row);
  }
}

async function coresOf(pids: readonly number[]): Promise<number> {
  const before = processUse(pids).cpuMs;
  await sleep(WINDOW_MS);
  return (processUse(pids).cpuMs - before) / WINDOW_MS;
}
