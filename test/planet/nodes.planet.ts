/** Hubs as processes of their own, as on machines of their own: no directory is shared, only the key and a seed's address. */

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { hostname } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { connect } from "../../client/index.ts";
import { isAlive } from "../../infra/base/runtime/processes.ts";
import { freePort } from "../ports.ts";
import { type RegistryStatus, until } from "./local-planet.ts";
import { NodeProcesses } from "./node-process.ts";
import { PATIENCE_MS } from "./questions.ts";

const PARENT_PORT = await freePort();
const CHILD_PORT = await freePort();
const CLOSED_PORT = await freePort();
const PARENT =
  "{ id: global-hub-001, region: us-east, hub_tier: global, coordinates: { latitude: 40.7128, longitude: -74.0060 } }";
const CHILD =
  "{ id: to-be-named, region: eu-west, hub_tier: local, coordinates: { latitude: 51.51, longitude: -0.13 } }";

let processes: NodeProcesses;
let parentFile: string;

beforeAll(async () => {
  processes = await NodeProcesses.open();
  parentFile = await processes.file("parent", PARENT, PARENT_PORT);
  await processes.file("child", CHILD, CHILD_PORT);
});

afterAll(() => processes.close());

test("two nodes that share only a key and an address find each other, and flags win over the environment over the file", async () => {
  const parent = processes.start("one", ["--config", parentFile]);
  await until("the parent is ready", PATIENCE_MS, async () => parent.events.some(({ event }) => event === "ready"));
  const seed = `http://127.0.0.1:${PARENT_PORT}`;
  processes.start("two", ["--seed", seed, "--hub-tier", "regional", "--parent-hub", "global-hub-001"], {
    MPREG_CONFIG_PATH: join(processes.directory, "child.yaml"),
    MPREG_NODE_ID: "regional-eu",
    MPREG_HUB_TIER: "global",
  });
  const authorization = `Bearer ${await processes.token("viewer", parentFile)}`;
  for (const port of [PARENT_PORT, CHILD_PORT]) {
    await until(`both are alive at ${port}`, PATIENCE_MS, async () => {
      const response = await fetch(`http://127.0.0.1:${port}/api/registry/status`, { headers: { authorization } });
      const { hubs } = (await response.json()) as RegistryStatus;
      const alive = hubs.filter((hub) => hub.state === "alive").map((hub) => hub.hub_id);
      return alive.sort().join() === "global-hub-001,regional-eu";
    });
  }
});

test("a node on loopback proxies to private clusters, and a restricted node does not, even by host name", async () => {
  const closed = await processes.file("closed", PARENT, CLOSED_PORT, "proxy: { private_endpoints: false }\n");
  processes.start("three", ["--config", closed]);
  const cluster = createServer(({ headers }, response) => void response.end(JSON.stringify(headers)));
  await new Promise<void>((resolve) => cluster.listen(0, resolve));
  const { port: at } = cluster.address() as AddressInfo;
  const headers = {
    authorization: `Bearer ${await processes.token("operator", parentFile)}`,
    "content-type": "application/json",
  };
  const ask = async (port: number, host: string, service: string): Promise<Response> => {
    const edge = `http://127.0.0.1:${port}`;
    const endpoints = [{ url: `http://${host}:${at}` }];
    const coordinates = { latitude: 40, longitude: -74 };
    const body = JSON.stringify({ cluster_id: service, coordinates, endpoints, services: [{ name: service }] });
    await until(`${service} is taken at ${port}`, PATIENCE_MS, async () => {
      return (await fetch(`${edge}/api/clusters`, { method: "POST", headers, body })).status < 300;
    });
    return fetch(`${edge}/proxy/${service}/`, { headers: { ...headers, "x-forwarded-for": "198.51.100.1" } });
  };
  try {
    const answer = await ask(PARENT_PORT, "127.0.0.1", "by-address");
    expect(await answer.json()).toMatchObject({
      "x-forwarded-for": "198.51.100.1, 127.0.0.1",
      "x-request-id": answer.headers.get("x-request-id"),
    });
    expect((await ask(PARENT_PORT, hostname(), "by-name")).status).toBe(200);
    expect((await ask(CLOSED_PORT, "127.0.0.1", "closed-by-address")).status).toBe(502);
    expect((await ask(CLOSED_PORT, hostname(), "closed-by-name")).status).toBe(502);
  } finally {
    cluster.close();
  }
});

test("NOTIFY-9: a restricted node sends no notification to a private address, even by host name", async () => {
  let requests = 0;
  const receiver = createServer((_, response) => void response.end(`${++requests}`));
  await new Promise<void>((resolve) => receiver.listen(0, resolve));
  const notifications = ["127.0.0.1", hostname()].map((host, i) => ({
    name: `chat-${i}`,
    type: "slack" as const,
    url: `http://${host}:${(receiver.address() as AddressInfo).port}`,
  }));
  const token = await processes.token("operator", parentFile);
  const statesAt = async (port: number): Promise<string[]> => {
    const client = connect({ edges: [`http://127.0.0.1:${port}`], token });
    await client.applySites({ sites: [], services: [], notifications });
    return (await client.testNotifications()).deliveries.map(({ state }) => state);
  };
  try {
    expect([await statesAt(CLOSED_PORT), requests]).toEqual([["failed", "failed"], 0]);
    expect([await statesAt(PARENT_PORT), requests]).toEqual([["delivered", "delivered"], 2]);
  } finally {
    receiver.close();
  }
});

test("Prometheus needs no token on the loopback metrics port, and one everywhere else", async () => {
  const metrics = await fetch(`http://127.0.0.1:${CHILD_PORT + 10}/metrics`);
  expect(metrics.status).toBe(200);
  expect(await metrics.text()).toContain('federation_nodes_healthy{hub="regional-eu",region="eu-west"} 2');
  expect((await fetch(`http://127.0.0.1:${CHILD_PORT}/metrics`)).status).toBe(401);
});

test("a second node of the same id on one machine is refused", async () => {
  const second = processes.start("one", ["--config", parentFile]);
  expect(await second.ended).toBe(1);
});

test.each(["SIGTERM", "SIGINT"] as const)("%s ends a node cleanly", async (signal) => {
  const node = processes.nodes[signal === "SIGTERM" ? 0 : 1];
  const pid = node?.events.find(({ event }) => event === "ready")?.pid ?? 0;
  expect(isAlive(pid)).toBe(true);
  node?.process.kill(signal);
  expect(await node?.ended).toBe(0);
  expect(node?.events.at(-1)).toMatchObject({ event: "stopped", by_signal: true, in_order: true });
  expect(isAlive(pid)).toBe(false);
});
