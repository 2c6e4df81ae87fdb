/** A `single_active` service on a local planet: its two clusters with their agents, steady writes, and their record. */
import { writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { WebSocketServer } from "ws";
import type { ActiveList, ActiveService } from "../../hub-core/services/active/answers.ts";
import { type LocalPlanet, type RunningCommand, until } from "./local-planet.ts";
import { listen } from "./site-lab.ts";
import { ask } from "./tunnel-lab.ts";

export const TOPOLOGY = join(import.meta.dirname, "three-servers.yaml");
export const HOST = "orders.localhost";
export const CLUSTERS = {
  "orders-dublin": { place: "Dublin", region: "eu-west", priority: 0 },
  "orders-ashburn": { place: "Ashburn", region: "us-east", priority: 1 },
} as const;
export type Cluster = keyof typeof CLUSTERS;

const READY_MS = 90_000;
const WRITE_TIMEOUT_MS = 40_000;

/** A request as an application has logged it. */
export interface Arrival {
  readonly cluster: string;
  readonly epoch: number;
  readonly at: number;
}

/** The periods in which one cluster got requests with one epoch, in order. An overlap shows as an epoch that falls. */
export function periodsOf(arrivals: readonly Arrival[]): (Arrival & { until: number; requests: number })[] {
  const periods: ReturnType<typeof periodsOf> = [];
  for (const arrival of arrivals.toSorted((a, b) => a.at - b.at)) {
    const last = periods.at(-1);
    if (last?.cluster === arrival.cluster && last.epoch === arrival.epoch)
      Object.assign(last, { until: arrival.at, requests: last.requests + 1 });
    else periods.push({ ...arrival, until: arrival.at, requests: 1 });
  }
  return periods;
}

/** An application that logs every write in `arrivals`, and answers with its name. `/events` never ends. */
export class Orders {
  url = "";
  readonly sockets: WebSocketServer;
  readonly #server;

  constructor(cluster: Cluster, arrivals: Arrival[]) {
    this.#server = createServer(({ method, url, headers }, response) => {
      if (method === "POST") arrivals.push({ cluster, epoch: Number(headers["x-mpreg-epoch"]), at: Date.now() });
      if (url === "/events") response.writeHead(200, { "content-type": "text/event-stream" }).write("data: 1\n\n");
      else response.end(cluster);
    });
    this.sockets = new WebSocketServer({ server: this.#server });
  }

  /** After a crash, it listens on the same port again. */
  async start(): Promise<this> {
    if (this.url === "") this.url = await listen(this.#server);
    else this.#server.listen(Number(new URL(this.url).port), "127.0.0.1");
    return this;
  }

  crash(): void {
    this.#server.close().closeAllConnections();
  }
}

interface AgentOptions {
  readonly url: string;
  readonly promote: string;
  readonly tunnel?: boolean;
  readonly flags?: readonly string[];
}

/** The agent knows only the edge of its own region, so it is cut off together with that. */
export async function startAgent(planet: LocalPlanet, id: Cluster, options: AgentOptions): Promise<RunningCommand> {
  const { place, region, priority } = CLUSTERS[id];
  const { url, promote, tunnel = false, flags = [] } = options;
  const file = join(planet.stateDir, `${id}.yaml`);
  const content = {
    cluster: { id, place, priority, endpoints: [url], tunnel, ttl: 3 },
    services: [{ name: "orders", health: `${url}/health`, promote }],
    edges: [planet.region(region).url],
    token: (await planet.mpreg("token", "--role", "agent", "--cluster", id)).stdout.trim(),
    agent: { interval: 0.5 },
  };
  await writeFile(file, JSON.stringify(content));
  const agent = planet.background("agent", "--config", file, ...flags);
  await until(
    `${id} is registered`,
    READY_MS,
    async () => (await planet.call(region, `/api/clusters/${id}`)).status === 200,
  );
  return agent;
}

/** Call after both agents have started, so that Dublin is the first active cluster. */
export async function declareOrders(planet: LocalPlanet): Promise<void> {
  const file = join(planet.stateDir, "sites.yaml");
  const service = { name: "orders", failover: "single_active", promotion: { type: "agent" }, public: true };
  await writeFile(file, JSON.stringify({ sites: [{ hosts: [HOST], service: "orders" }], services: [service] }));
  await planet.mpregJson("apply", file);
  for (const entrance of Object.values(entrancesOf(planet)))
    await until(`${entrance.url} reaches Dublin`, READY_MS, async () => (await write(entrance)) === "orders-dublin");
}

export async function activeOf(planet: LocalPlanet): Promise<ActiveService> {
  return ((await planet.call("us-east", "/api/active")).body as ActiveList).services[0] as ActiveService;
}

export interface Entrance {
  readonly url: string;
  readonly host?: string;
}

/** The site, and the proxy of each region. */
export function entrancesOf({ state }: LocalPlanet): Record<string, Entrance> {
  const proxies = state.regions.map(({ region, url }) => [`proxy ${region}`, { url: `${url}/proxy/orders/` }]);
  return { site: { url: `${state.url}/`, host: HOST }, ...Object.fromEntries(proxies) };
}

/** Returns the body of a 200, and otherwise the status or the error. */
export async function write({ url, host }: Entrance, body = "0"): Promise<string> {
  const headers = { "x-mpreg-epoch": "999", ...(host && { host }) };
  try {
    const answer = await ask(url, { method: "POST", headers, signal: AbortSignal.timeout(WRITE_TIMEOUT_MS) }, body);
    const content = await text(answer);
    return answer.statusCode === 200 ? content : String(answer.statusCode);
  } catch (error) {
    return String(error);
  }
}

export interface Write {
  /** The request's body. */
  readonly id: number;
  readonly entrance: string;
  readonly outcome: string;
  readonly sentAt: number;
  readonly answeredAt: number;
}

/** Writes through every entrance at a steady rate while `faults` runs, without waiting for answers. */
export async function duringWrites(
  entrances: Readonly<Record<string, Entrance>>,
  everyMs: number,
  faults: () => Promise<void>,
): Promise<Write[]> {
  const writes: Promise<Write>[] = [];
  const timer = setInterval(() => {
    for (const [entrance, to] of Object.entries(entrances)) {
      const sent = { id: writes.length + 1, entrance, sentAt: Date.now() };
      writes.push(write(to, String(sent.id)).then((outcome) => ({ ...sent, outcome, answeredAt: Date.now() })));
    }
  }, everyMs);
  await faults().finally(() => clearInterval(timer));
  return Promise.all(writes);
}

/** Cuts the region off from the two others, or joins it again. Its own edge and its clusters still reach each other. */
export async function setCut(planet: LocalPlanet, region: string, isCut: boolean): Promise<void> {
  const others = planet.state.regions.filter((other) => other.region !== region);
  const action = isCut ? ({ kind: "cut", reset: false } as const) : ({ kind: "heal" } as const);
  await Promise.all(others.map((other) => planet.changeRoad(region, other.region, action)));
}
