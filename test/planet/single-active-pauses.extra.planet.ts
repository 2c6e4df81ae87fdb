/** A region's process is stopped while it has open requests to the active cluster. It runs with Cloudflare's clock. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer, type ServerResponse } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import { connect } from "../../client/index.ts";
import { LocalPlanet, until } from "./local-planet.ts";
import { PATIENCE_MS } from "./questions.ts";
import { activeOf, type Entrance, TOPOLOGY, write } from "./single-active-lab.ts";
import { listen } from "./site-lab.ts";

/** The traffic that the old cluster has received. */
const received: string[] = [];
const held: ServerResponse[] = [];
const old = createServer(({ method, url }, response) => {
  if (method === "POST") received.push(url as string);
  if (url === "/held") held.push(response);
  else response.end("old");
});
new WebSocketServer({ server: old }).on("connection", (socket) =>
  socket.on("message", (data) => received.push(String(data))),
);
const standby = createServer((_, response) => response.end("new"));
let planet: LocalPlanet;

const at = (region: string, path = "/"): Entrance => ({ url: `${planet.region(region).url}/proxy/orders${path}` });

/** Requests that `meanwhile` starts are the first thing that the process sees afterwards. */
async function paused<T>(meanwhile: () => Promise<T>): Promise<T> {
  const pid = planet.region("ap-southeast").pid as number;
  process.kill(pid, "SIGSTOP");
  return meanwhile().finally(() => process.kill(pid, "SIGCONT"));
}

async function openSocket(): Promise<WebSocket> {
  const socket = new WebSocket(at("ap-southeast").url.replace("http", "ws"), {
    headers: { "user-agent": "a browser" },
  });
  await once(socket, "open");
  return socket;
}

beforeAll(async () => {
  planet = await LocalPlanet.at(TOPOLOGY);
  await planet.start("--platform-limits", "network");
  const clusters = [
    { id: "old", place: "Dublin", endpoints: [await listen(old)] },
    { id: "new", place: "Ashburn", endpoints: [await listen(standby)], priority: 1 },
  ];
  const file = join(planet.stateDir, "sites.yaml");
  const service = { name: "orders", failover: "single_active", check: "/health", public: true, clusters };
  await writeFile(file, JSON.stringify({ services: [service] }));
  await planet.mpregJson("apply", file);
  await until("the old cluster answers", PATIENCE_MS, async () => (await write(at("ap-southeast"))) === "old");
});

afterAll(async () => {
  for (const server of [old, standby]) server.close().closeAllConnections();
  await planet.remove();
});

test.each([300, 1_000])("ACTIVE-11: open writes and a WebSocket of /proxy outlast a pause of %i ms", async (ms) => {
  const socket = await openSocket();
  const writes = Array.from({ length: 10 }, () => write(at("ap-southeast", "/held")));
  await expect.poll(() => held.length, { timeout: PATIENCE_MS }).toBe(writes.length);
  await paused(async () => {
    await sleep(ms);
    writes.push(...Array.from({ length: 10 }, () => write(at("ap-southeast"))));
    socket.send(`after ${ms}`);
    await sleep(50);
  });
  await sleep(500);
  for (const response of held.splice(0)) response.end("old");
  expect(await Promise.all(writes)).toEqual(writes.map(() => "old"));
  expect([received.includes(`after ${ms}`), socket.readyState]).toEqual([true, WebSocket.OPEN]);
  socket.close();
});

test("ACTIVE-12: a client with a session gets the active cluster and its lease over HTTP", async () => {
  const fetched = vi.fn();
  subscribe("undici:request:create", fetched);
  onTestFinished(() => void unsubscribe("undici:request:create", fetched));
  const mpreg = connect({
    edges: [planet.region("us-east").url],
    token: planet.state.tokens.viewer,
    transport: "session",
  });
  await until("a read without HTTP", PATIENCE_MS, async () => {
    fetched.mockClear();
    await mpreg.call(({ api }) => api.state.$get({ query: {} })).catch(() => undefined);
    return fetched.mock.calls.length === 0;
  });
  expect(await mpreg.route({ service: "orders" })).toMatchObject({
    chosen: { cluster_id: "old" },
    active: { epoch: 1 },
  });
  expect(fetched).toHaveBeenCalledOnce();
});

test("ACTIVE-12: after a pause in which the active cluster has changed, the old one gets no message and no write", async () => {
  await until("there is a standby", PATIENCE_MS, async () => (await activeOf(planet)).standby === "new");
  const sockets = await Promise.all(Array.from({ length: 5 }, openSocket));
  const closings = sockets.map(async (socket) => (await once(socket, "close"))[0]);
  const { late } = await paused(async () => {
    await planet.mpregJson("services", "promote", "orders", "new", "--region", "us-east", "--yes");
    await until("the new cluster answers", PATIENCE_MS, async () => (await write(at("us-east"))) === "new");
    received.length = 0;
    for (const socket of sockets) socket.send("too late");
    await sleep(50);
    return { late: Promise.all(closings).then(() => write(at("ap-southeast"))) };
  });
  expect(await Promise.all(closings)).toEqual(sockets.map(() => 1012));
  expect(await late).not.toBe("old");
  expect(received).toEqual([]);
});
