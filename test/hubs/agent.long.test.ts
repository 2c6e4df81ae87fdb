/** Tests the agent WebSocket on the real runtime, including what happens when it closes. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { afterAll, beforeAll, expect, test } from "vitest";
import { until } from "../planet/local-planet.ts";
import { ended, openAgent } from "./agent-socket.ts";
import { everyoneAlive } from "./answers.ts";
import { call, type Planet, type Region, SOON, userToken } from "./region.ts";
import { crashAll, Service } from "./service.ts";
import { ALL_HUBS, startTwoRegions } from "./two-regions.ts";

/** Addresses the New York hub explicitly, because an edge may skip it when the machine is busy. */
const NEAREST = { prefix: "/hubs/local-nyc" };
const LONDON = { latitude: 51.5, longitude: -0.1 };

let planet: Planet;
let us: Region;

beforeAll(async () => {
  ({ planet, us } = await startTwoRegions());
  for (const region of planet.regions) await everyoneAlive(region, ALL_HUBS.length);
}, 60_000);

afterAll(async () => {
  crashAll();
  await planet?.stop();
});

async function stateOf(id: string): Promise<unknown> {
  return (await call(us, `/api/clusters/${id}`, { role: "viewer" })).body;
}

test("AGENT-1: a cluster registers, reports load and drains over one socket, with the same audit records as over HTTP", async () => {
  const service = await Service.start();
  const agent = await openAgent(us, NEAREST);
  expect(await agent.ask("register", service.registration("one-socket"))).toMatchObject({
    status: 201,
    body: { cluster_id: "one-socket", hub_id: "local-nyc" },
  });
  expect(await agent.ask("heartbeat", { load: 0.5, in_flight: 4 })).toMatchObject({ status: 200 });
  expect(await stateOf("one-socket")).toMatchObject({ state: "passing", load: 0.5 });
  expect(await agent.ask("drain")).toMatchObject({ status: 200, body: { state: "draining" } });
  expect(await agent.ask("leave")).toMatchObject({ status: 204 });
  expect(await ended(agent)).toBe(1000);
  expect(await stateOf("one-socket")).toMatchObject({ code: "cluster_unknown" });
  const { body } = await call(us, "/hubs/local-nyc/admin/audit?target=one-socket", { role: "admin" });
  const { entries } = body as unknown as { entries: { action: string; subject: string }[] };
  expect(entries.map(({ action, subject }) => `${subject} ${action}`)).toEqual([
    "agent cluster.remove",
    "agent cluster.drain",
    "agent cluster.register",
  ]);
});

test("AGENT-2: a cluster that dies with its agent becomes critical long before its next check", async () => {
  const service = await Service.start();
  const agent = await openAgent(us, NEAREST);
  await agent.ask("register", service.registration("dies"));
  await until("its first check", SOON, async () => service.checks);
  service.crash();
  agent.close();
  await until("it is critical", SOON, async () => ((await stateOf("dies")) as { state: string }).state === "critical");
});

test("AGENT-2: if only the agent dies, the cluster is checked and stays passing", async () => {
  const service = await Service.start();
  const agent = await openAgent(us, NEAREST);
  await agent.ask("register", service.registration("lives"));
  const before = await until("its first check", SOON, async () => service.checks);
  agent.close();
  await until("another check", SOON, async () => service.checks > before);
  expect(await stateOf("lives")).toMatchObject({ state: "passing" });
});

test("AGENT-3: a reconnecting agent replaces its previous connection", async () => {
  const service = await Service.start();
  const registration = service.registration("comes-back");
  const first = await openAgent(us, NEAREST);
  await first.ask("register", registration);
  const second = await openAgent(us, NEAREST);
  expect(await second.ask("register", registration)).toMatchObject({ status: 200 });
  expect(await ended(first)).toBe(4409);
  expect(await second.ask("heartbeat")).toMatchObject({ status: 200 });
});

test("AGENT-4: an agent is redirected to its cluster's hub in another region, through the same edge", async () => {
  const service = await Service.start();
  const registration = service.registration("sent-on", { coordinates: LONDON });
  const agent = await openAgent(us, NEAREST);
  expect(await agent.ask("register", registration)).toMatchObject({ status: 421, body: { hub_id: "local-lon" } });
  expect(await ended(agent)).toBe(4421);
  const there = await openAgent(us, { prefix: "/hubs/local-lon" });
  expect(await there.ask("register", { ...registration, redirects: 1 })).toMatchObject({
    status: 201,
    body: { hub_id: "local-lon" },
  });
  there.close();
});

test("a WebSocket upgrade response carries the request id", async () => {
  const headers = {
    authorization: `Bearer ${await userToken("operator", "agent")}`,
    connection: "upgrade",
    upgrade: "websocket",
    "sec-websocket-version": "13",
    "sec-websocket-key": randomBytes(16).toBase64(),
    "x-request-id": "mine",
  };
  const upgraded = once(get(new URL("/api/agent", us.url).href, { headers }), "upgrade");
  const [answer, socket] = (await upgraded) as [IncomingMessage, Socket];
  socket.destroy();
  expect(answer.headers).toMatchObject({ upgrade: "websocket", "x-request-id": "mine" });
});

test("an agent needs a role that may write, and is limited to its namespaces", async () => {
  const service = await Service.start();
  await expect(openAgent(us, { role: "viewer" })).rejects.toThrow();
  expect(await call(us, "/api/agent", { role: "operator" })).toMatchObject({
    status: 426,
    body: { code: "upgrade_required" },
  });
  const agent = await openAgent(us, { ...NEAREST, namespaces: ["shop"] });
  expect(await agent.ask("register", service.registration("stranger"))).toMatchObject({
    status: 403,
    body: { code: "forbidden" },
  });
  expect(await agent.ask("register", service.registration("of-the-shop", { namespace: "shop" }))).toMatchObject({
    status: 201,
  });
  agent.close();
});
