/** A `single_active` service on three regions, with one cluster behind a tunnel. The tests continue each other. */
import { once } from "node:events";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { afterAll, beforeAll, expect, test } from "vitest";
import { WebSocket } from "ws";
import type { ClusterAnswer } from "../../hub-core/catalog/registry/requests/answers.ts";
import { freePort } from "../ports.ts";
import { LocalPlanet, type RunningCommand, until } from "./local-planet.ts";
import { PATIENCE_MS } from "./questions.ts";
import {
  type Arrival,
  activeOf,
  type Cluster,
  declareOrders,
  duringWrites,
  type Entrance,
  entrancesOf,
  HOST,
  Orders,
  periodsOf,
  setCut,
  startAgent,
  TOPOLOGY,
  write,
} from "./single-active-lab.ts";
import { ask } from "./tunnel-lab.ts";

const DUBLIN = "orders-dublin";
const ASHBURN = "orders-ashburn";
const EVERY_MS = 200;
const PATIENTLY = { timeout: PATIENCE_MS, interval: 200 };

const arrivals: Arrival[] = [];
const agents: RunningCommand[] = [];
let planet: LocalPlanet;
let ashburn: Orders;
let dublin: Orders;
let entrances: Record<string, Entrance>;
let localRouter: string;

const inState = (name: string): string => join(planet.stateDir, name);
const history = (): string[] => periodsOf(arrivals).map(({ cluster, epoch }) => `${cluster} ${epoch}`);

async function reached(cluster: Cluster, through = Object.keys(entrances)): Promise<void> {
  for (const name of through) await expect.poll(() => write(entrances[name] as Entrance), PATIENTLY).toBe(cluster);
}

/** The clusters that a region's route, DNS and Consul API name. */
async function namedAt(region: string): Promise<unknown[]> {
  const paths = [
    "/api/route?service=orders",
    "/api/dns?name=orders.service.mpreg",
    "/v1/health/service/ORDERS?passing",
  ];
  const [route, dns, consul] = await Promise.all(paths.map(async (path) => (await planet.call(region, path)).body));
  const { chosen, alternatives = [], code } = route as { chosen?: object; alternatives?: object[]; code?: string };
  const idsIn = (list: unknown): string[] => [...new Set(JSON.stringify(list).match(/orders-\w+/g))];
  return [code ?? idsIn([chosen, alternatives]), idsIn(dns), idsIn(consul)];
}

beforeAll(async () => {
  [dublin, ashburn] = [await new Orders(DUBLIN, arrivals).start(), await new Orders(ASHBURN, arrivals).start()];
  planet = await LocalPlanet.at(TOPOLOGY);
  await planet.start("--site-processes", "2");
  const routing = `127.0.0.1:${await freePort()}`;
  localRouter = `http://${routing}`;
  const promote = `cd '${planet.stateDir}' && ! cat obstacle && echo "$MPREG_PREVIOUS_CLUSTER $MPREG_CLUSTER $MPREG_EPOCH" >> promoted`;
  agents.push(await startAgent(planet, DUBLIN, { url: dublin.url, promote }));
  agents.push(
    await startAgent(planet, ASHBURN, { url: ashburn.url, promote, tunnel: true, flags: ["--routing", routing] }),
  );
  await declareOrders(planet);
  entrances = entrancesOf(planet);
});

afterAll(async () => {
  for (const { child } of agents) child.kill("SIGKILL");
  for (const application of [dublin, ashburn]) application.crash();
  await planet.remove();
});

test("routes, DNS, Consul and an agent name only the active cluster, also next to the standby", async () => {
  expect(await namedAt("us-east")).toEqual([[DUBLIN], [DUBLIN], [DUBLIN]]);
  const route = await (await fetch(`${localRouter}/api/route?service=orders`)).json();
  expect(route).toMatchObject({
    chosen: { cluster_id: DUBLIN },
    alternatives: [],
    active: { epoch: 1 },
    selection: { reason: `${DUBLIN} is the active cluster, in epoch 1` },
  });
  expect(await write({ url: `${localRouter}/proxy/orders/` })).toBe(DUBLIN);
  expect((await planet.mpreg("sites")).stdout).toContain(`${DUBLIN} is active, in epoch 1`);
  expect((await planet.mpreg("services")).stdout).toContain(`${DUBLIN} is active, in epoch 1`);
});

test("a planned change under load fails no write, closes streams, and wakes Consul's watchers", async () => {
  const streams = await Promise.all([
    ask(`${planet.state.url}/events`, { headers: { host: HOST } }),
    ask(`${planet.region("eu-west").url}/proxy/orders/events`, {}),
    ask(`${localRouter}/proxy/orders/events`, {}),
  ]);
  const closings = streams.map((stream) => buffer(stream).catch(() => Date.now()));
  const consul = `${planet.region("eu-west").url}/v1/health/service/orders?passing`;
  const headers = { authorization: `Bearer ${planet.state.tokens.viewer}` };
  const index = (await fetch(consul, { headers })).headers.get("x-consul-index");
  const watched = fetch(`${consul}&index=${index}&wait=60s`, { headers }).then((answer) => answer.json());
  const writes = await duringWrites(entrances, EVERY_MS, async () => {
    await planet.mpregJson("services", "promote", "orders", ASHBURN);
    await reached(ASHBURN);
  });
  expect(new Set(writes.map(({ outcome }) => outcome))).toEqual(new Set([DUBLIN, ASHBURN]));
  expect(history()).toEqual([`${DUBLIN} 1`, `${ASHBURN} 2`]);
  for (const closedAt of await Promise.all(closings)) expect(closedAt).toBeLessThan(periodsOf(arrivals)[1]?.at ?? 0);
  expect(await readFile(inState("promoted"), "utf8")).toBe(`${DUBLIN} ${ASHBURN} 2\n`);
  // Consul's clients cannot reach a cluster behind a tunnel.
  expect(await watched).toEqual([]);
});

test("the former primary is shown, and cannot be promoted until it is readmitted", async () => {
  const command = `mpreg services readmit orders ${DUBLIN}`;
  const printed = async (...words: string[]): Promise<string> => {
    const { stdout, stderr } = await planet.mpreg(...words);
    return `${stdout} ${stderr}`.replace(/\s+/g, " ");
  };
  for (const words of [["services"], ["sites"], ["services", "promote", "orders", ASHBURN]])
    expect(await printed(...words)).toContain(command);
  const refusal = await printed("services", "promote", "orders", DUBLIN, "--force");
  expect(refusal).toMatch(new RegExp(`nothing was changed.*${command}`));
  expect(await printed("services", "promote", "orders", DUBLIN, "--dry-run")).toContain(command);
  expect(await printed("route", "--service", "orders", "--lat", "53", "--lon", "0", "--explain")).toContain(
    `${DUBLIN} former_primary`,
  );
  const asViewer = { method: "POST", role: "viewer", body: { cluster_id: DUBLIN } } as const;
  expect((await planet.call("us-east", "/api/services/orders/readmit", asViewer)).status).toBe(403);
  expect(await activeOf(planet)).toMatchObject({ cluster_id: ASHBURN, standby: null, former_primaries: [DUBLIN] });
  for (const _ of ["once", "again"])
    expect(await printed("services", "readmit", "orders", DUBLIN)).toContain(`The standby is ${DUBLIN}.`);
  expect(await printed("services", "readmit", "orders", ASHBURN)).toContain("it is the active cluster of orders");
  expect(await printed("audit", "--action", "service.readmit")).toContain(`default/orders → ${DUBLIN}`);
});

test("after a crash, traffic moves only when the promotion has succeeded, and a failed one shows its status", async () => {
  await writeFile(inState("obstacle"), "the standby is 3 GB behind\n");
  ashburn.crash();
  await until("the promotion fails", PATIENCE_MS, async () => (await activeOf(planet)).change?.error);
  expect((await planet.mpreg("sites")).stdout.replace(/\s+/g, " ")).toContain(
    "the command ended with status 1. The agent's log has its output",
  );
  expect(await write(entrances.site as Entrance)).toBe("503");
  expect(history()).toHaveLength(2);
  await rm(inState("obstacle"));
  await ashburn.start();
  await reached(DUBLIN);
  expect(history()).toEqual([`${DUBLIN} 1`, `${ASHBURN} 2`, `${DUBLIN} 3`]);
});

test("a region that is cut off stops using its own cluster before the other one gets a request", async () => {
  await planet.mpregJson("services", "readmit", "orders", ASHBURN);
  await until("Ashburn is the standby", PATIENCE_MS, async () => (await activeOf(planet)).standby === ASHBURN);
  await duringWrites(entrances, EVERY_MS, async () => {
    await setCut(planet, "eu-west", true);
    await reached(ASHBURN, ["site", "proxy us-east"]);
    expect(await namedAt("eu-west")).toEqual(["no_active_cluster", [], []]);
    expect(await write(entrances["proxy eu-west"] as Entrance)).toBe("503");
    const listed = async () => (await planet.mpreg("sites", "--region", "eu-west")).stdout;
    await expect.poll(listed, PATIENTLY).toContain("orders: This region cannot reach a quorum");
    await setCut(planet, "eu-west", false);
    // The region has adopted Ashburn in the meantime, and could not reach it.
    await until("eu-west sees Ashburn at its own hub", PATIENCE_MS, async () => {
      const seen = (await planet.call("eu-west", `/api/clusters/${ASHBURN}`)).body as ClusterAnswer;
      return seen.state === "passing" && seen.vouched && seen.hub_id === seen.home_hub_id;
    });
    await reached(ASHBURN);
  });
  expect(history()).toEqual([`${DUBLIN} 1`, `${ASHBURN} 2`, `${DUBLIN} 3`, `${ASHBURN} 4`]);
});

test("WebSockets through a tunnel are closed at both ends before the next cluster gets a request", async () => {
  const sockets = Object.values(entrances).map(
    ({ url, host }) => new WebSocket(url, { headers: { "user-agent": "a browser", ...(host && { host }) } }),
  );
  await Promise.all(sockets.map((socket) => once(socket, "open")));
  expect(ashburn.sockets.clients.size).toBe(sockets.length);
  const closings = [...sockets, ...ashburn.sockets.clients].map(async (socket) => {
    const [code] = await once(socket, "close");
    return { code, history: history() };
  });
  const before = history();
  await planet.mpregJson("services", "readmit", "orders", DUBLIN);
  await until("Dublin is the standby", PATIENCE_MS, async () => (await activeOf(planet)).standby === DUBLIN);
  await duringWrites(entrances, EVERY_MS, async () => {
    await planet.mpregJson("services", "promote", "orders", DUBLIN);
    await reached(DUBLIN);
  });
  expect(await Promise.all(closings)).toEqual(closings.map(() => ({ code: 1012, history: before })));
});
