/** Measures runs on a local planet with real agents, and behind HAProxy. Runs of one event and seed share their time. */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { join } from "node:path";
import { request } from "undici";
import { connect } from "../../../client/index.ts";
import type { Decision } from "../../../client/typed.ts";
import type { ClusterFile } from "../../../hub-core/services/files/cluster-file.ts";
import { Agent } from "../../../infra/agent/agent.ts";
import { runParts } from "../../../infra/agent/part.ts";
import { ROOT } from "../../../infra/base/layout.ts";
import { sleep } from "../../../lib/waits.ts";
import { LocalPlanet, until } from "../../planet/local-planet.ts";
import type { DataCentre } from "../bill/platform.ts";
import { refuse } from "../bill/rows.ts";
import type { Run } from "./events.ts";
import { FEDERATION, nearestRegion, TOPOLOGY } from "./federation.ts";
import { type Result, resultOf } from "./figures.ts";
import { Loop, type Send, VISIT_HEADER } from "./loop.ts";
import { planOf, WARM_UP_MS } from "./plan.ts";

const PORTS = { planet: 27_000, roads: 27_100, rows: 27_200 };
const PATH = `${process.env.PATH}:/usr/sbin`;
const READY_WITHIN_MS = 180_000;
const urlOf = (port: number): string => `http://127.0.0.1:${port}`;

export async function measuredOnWorkerd(runs: readonly Run[], show: (result: Result) => void): Promise<Result[]> {
  if (runs.some(({ caller }) => caller === "haproxy") && spawnSync("haproxy", ["-v"], { env: { PATH } }).error)
    refuse("HAProxy is missing. Run apt-get install haproxy, or name other --callers.");
  const planet = await LocalPlanet.at(TOPOLOGY);
  // By default, the links between regions would lie 1,000 ports above the others.
  const roads = FEDERATION.regions.flatMap((from, _, all) => all.map((to) => `road ${from.id} ${to.id}`));
  const ports = Object.fromEntries(roads.map((name, at) => [name, PORTS.roads + at]));
  writeFileSync(join(planet.stateDir, "ports.json"), JSON.stringify(ports));
  let round = new Round(planet);
  const stop = (): Promise<void> => round.stop().then(() => planet.remove());
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => stop().then(() => process.exit(2)));
  const results: Result[] = [];
  try {
    await planet.start("--port", String(PORTS.planet), "--site-processes", "0");
    for (const together of Map.groupBy(runs, ({ event, seed }) => `${event} ${seed}`).values()) {
      const loops = together.map((run) => new Loop(run, planOf(run, false), `web${runs.indexOf(run)}`));
      for (const result of await round.play(loops)) {
        results.push(result);
        show(result);
      }
      await round.stop();
      round = new Round(planet);
    }
  } finally {
    await stop();
  }
  return results;
}

/** Each run has its own service, copies and agents. */
class Round {
  readonly #planet: LocalPlanet;
  readonly #children: ChildProcess[] = [];
  readonly #agents: Promise<void>[] = [];
  readonly #servers = new Map<Loop, Server[]>();
  readonly #stopped = new AbortController();
  #port = PORTS.rows;

  constructor(planet: LocalPlanet) {
    this.#planet = planet;
  }

  async play(loops: readonly Loop[]): Promise<Result[]> {
    const ready = await Promise.all(loops.map(async (loop) => ({ loop, send: await this.#prepare(loop) })));
    return Promise.all(
      ready.map(async ({ loop, send }) => {
        const [first] = this.#servers.get(loop) ?? [];
        // The loop would otherwise answer a late request itself, with Cloudflare's status.
        if (loop.plan.event.dies) setTimeout(() => first?.close().closeAllConnections(), WARM_UP_MS - 10);
        return resultOf(loop.run, loop.plan, await loop.play(send), () => 0);
      }),
    );
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await Promise.all(this.#children.map((child) => child.kill("SIGKILL") && once(child, "exit")));
    for (const server of [...this.#servers.values()].flat()) server.close().closeAllConnections();
    await Promise.all(this.#agents);
  }

  async #prepare(loop: Loop): Promise<Send> {
    const { plan, run } = loop;
    const ports = plan.places.map(() => this.#port++);
    const servers = ports.map((port, copy) => serverOf(loop, copy).listen(port, "127.0.0.1"));
    this.#servers.set(loop, servers);
    await Promise.all(servers.map((server) => once(server, "listening")));
    if (run.caller === "haproxy") return this.#startHaproxy(loop, ports);
    for (const [copy, place] of plan.places.entries())
      this.#startAgent(place, loop.clusterFile(copy, urlOf(ports[copy] as number)));
    const agentPort = run.caller === "agent" ? this.#port++ : null;
    if (agentPort) {
      const flags = ["--routing", String(agentPort), "--url", this.#edgeAt(plan.places[0] as DataCentre)];
      const env = { MPREG_TOKEN: this.#planet.state.tokens.admin };
      this.#start(process.execPath, [join(ROOT, "infra/cli/agent-main.ts"), ...flags], env);
    }
    const senders = await Promise.all(plan.places.map((place) => this.#callerAt(place, loop, agentPort)));
    return (arrival, headers) => (senders[arrival.home] as Send)(arrival, headers);
  }

  async #callerAt(place: DataCentre, loop: Loop, agentPort: number | null): Promise<Send> {
    const { service, plan, run } = loop;
    const url = agentPort ? urlOf(agentPort) : this.#edgeAt(place);
    const token = this.#planet.state.tokens.viewer;
    const query = { service, lat: String(place.latitude), lon: String(place.longitude) };
    const own = {
      "x-mpreg-position": `${query.lat},${query.lon}`,
      ...(!agentPort && { authorization: `Bearer ${token}` }),
    };
    const route = async (headers: object): Promise<Decision> => {
      const answer = await request(`${url}/api/route?${new URLSearchParams(query)}`, {
        headers: { ...own, ...headers },
      });
      const body = await answer.body.json();
      if (answer.statusCode !== 200) throw new Error(`no route: ${answer.statusCode}`);
      return body as Decision;
    };
    await until(`a route to ${service} in ${place.colo}`, READY_WITHIN_MS, async () => {
      await sleep(1_000);
      return (await route({})).chosen.cluster_id === `${service}-${plan.places.indexOf(place)}`;
    });
    if (run.caller === "route") return async (_, headers) => loop.follow(await route(headers), headers);
    if (run.caller !== "local") return (_, headers) => statusOf(`${url}/proxy/${service}/page`, { ...own, ...headers });
    const client = connect({ edges: [url], token, localRouting: { signal: this.#stopped.signal } });
    return async (_, headers) =>
      loop.follow(await client.route({ service, lat: place.latitude, lon: place.longitude }), headers);
  }

  /** It knows the capacities if MPREG would. */
  async #startHaproxy({ service, plan, run }: Loop, ports: readonly number[]): Promise<Send> {
    const port = this.#port++;
    const weights = plan.workers.map((workers) => (run.report === "none" ? 1 : workers));
    const lines = [
      ...["global", "maxconn 1000", "nbthread 1", "listen copies", "mode http", `bind 127.0.0.1:${port}`],
      ...["timeout connect 3s", "timeout client 60s", "timeout server 30s"],
      ...["balance leastconn", "option redispatch 1", "option httpchk GET /health"],
      ...ports.map((to, copy) => `server copy${copy} 127.0.0.1:${to} check weight ${weights[copy]}`),
    ];
    const file = join(this.#planet.stateDir, `${service}.cfg`);
    writeFileSync(file, `${lines.join("\n")}\n`);
    this.#start("haproxy", ["-db", "-f", file]);
    await until("HAProxy answers", READY_WITHIN_MS, async () => (await statusOf(`${urlOf(port)}/health`, {})) === 200);
    return (_, headers) => statusOf(`${urlOf(port)}/page`, headers);
  }

  /** The agents of the clusters run in this process, because starting dozens of processes would take minutes. */
  #startAgent(coordinates: DataCentre, file: ClusterFile): void {
    const access = { edges: [this.#edgeAt(coordinates)], token: async () => this.#planet.state.tokens.admin };
    const agent = new Agent({ ...access, file, coordinates, namespace: null, log() {}, stop: this.#stopped.signal });
    this.#agents.push(runParts([agent], this.#stopped).catch(console.error));
  }

  #start(program: string, args: readonly string[], env: object = {}): void {
    this.#children.push(spawn(program, args, { stdio: "ignore", cwd: this.#planet.stateDir, env: { PATH, ...env } }));
  }

  #edgeAt(place: DataCentre): string {
    const id = FEDERATION.regions[nearestRegion(place)]?.id;
    return this.#planet.state.regions.find(({ region }) => region === id)?.url as string;
  }
}

function serverOf(loop: Loop, copy: number): Server {
  return createServer({ keepAliveTimeout: 300_000 }, ({ headers }, response) => {
    const visit = headers[VISIT_HEADER];
    if (visit === undefined) return void response.end(loop.healthPage(copy));
    const { status, afterMs } = loop.accept(copy, String(visit));
    setTimeout(() => response.writeHead(status).end("page"), afterMs).unref();
  });
}

async function statusOf(url: string, headers: Record<string, string>): Promise<number> {
  const { statusCode, body } = await request(url, { headers });
  await body.text();
  return statusCode;
}
