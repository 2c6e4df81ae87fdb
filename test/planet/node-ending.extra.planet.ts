/** Stops a node while requests are in flight. */

import { appendFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, test } from "vitest";
import { HubSocket } from "../../infra/agent/hub-socket.ts";
import { ONE_REQUEST_MS } from "../../infra/cli/stop-signals.ts";
import { freePort } from "../ports.ts";
import { type RegistryStatus, until } from "./local-planet.ts";
import { type Node, NodeProcesses } from "./node-process.ts";
import { PATIENCE_MS } from "./questions.ts";

const STAYING = { id: "global-hub-001", port: await freePort() };
const GOING = { id: "regional-eu", port: await freePort() };
/** Longer than the runtime's grace period for idle connections. */
const SLOW_MS = 5_000;

let processes: NodeProcesses;
let goingFile: string;
let token: string;
let headers: Record<string, string>;
let service: Server;
/** A request for `/never` gets no response. */
const asked = new Set<string>();

beforeAll(async () => {
  processes = await NodeProcesses.open();
  const place = "coordinates: { latitude: 40.7128, longitude: -74.0060 }";
  const stayingFile = await processes.file(
    "staying",
    `{ id: ${STAYING.id}, region: us-east, hub_tier: global, ${place} }`,
    STAYING.port,
  );
  goingFile = await processes.file(
    "going",
    `{ id: ${GOING.id}, region: eu-west, hub_tier: regional, parent_hub: ${STAYING.id}, ${place} }`,
    GOING.port,
  );
  await appendFile(goingFile, "proxy: { private_endpoints: true, timeout: 120 }\n");
  processes.start("one", ["--config", stayingFile]);
  token = await processes.token("operator", stayingFile);
  headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  service = createServer(({ url = "" }, answer) => {
    asked.add(url);
    if (url !== "/never") setTimeout(() => answer.end("at last"), SLOW_MS);
  });
  await new Promise<void>((resolve) => service.listen(0, "127.0.0.1", () => resolve()));
});

afterAll(async () => {
  service.close();
  service.closeAllConnections();
  await processes.close();
});

const seenFrom = async (): Promise<string | undefined> => {
  const response = await fetch(`http://127.0.0.1:${STAYING.port}/api/registry/status`, { headers });
  return ((await response.json()) as RegistryStatus).hubs.find(({ hub_id }) => hub_id === GOING.id)?.state;
};

/** Starts a node and a pending proxied request for `path`. */
async function nodeWithClient(path: string): Promise<{ node: Node; answer: Promise<string> }> {
  const node = processes.start("two", ["--config", goingFile, "--seed", `http://127.0.0.1:${STAYING.port}`]);
  await until("it is ready", PATIENCE_MS, async () => node.events.some(({ event }) => event === "ready"));
  await until("the hub that stays sees it", PATIENCE_MS, async () => (await seenFrom()) === "alive");
  const at = `http://127.0.0.1:${GOING.port}`;
  const url = `http://127.0.0.1:${(service.address() as AddressInfo).port}`;
  const body = JSON.stringify({ cluster_id: "slow", endpoints: [{ url }], services: [{ name: "slow" }] });
  await until("the service is known there", PATIENCE_MS, async () => {
    await fetch(`${at}/api/clusters`, { method: "POST", headers, body });
    return (await fetch(`${at}/api/route?service=slow`, { headers })).ok;
  });
  asked.clear();
  const answer = fetch(`${at}/proxy/slow${path}`, { method: "POST", headers }).then(
    (response) => response.text(),
    () => "cut off",
  );
  await until("the client waits", PATIENCE_MS, async () => asked.has(path));
  return { node, answer };
}

test("SIGTERM completes requests in flight, does not wait for watches, and other hubs see `left`", async () => {
  const { node, answer } = await nodeWithClient("/slow");
  const watched = await fetch(`http://127.0.0.1:${GOING.port}/api/watch?kinds=hubs`, { headers });
  expect(watched.status).toBe(200);
  const agent = await HubSocket.open(`ws://127.0.0.1:${GOING.port}/api/agent`, token);
  node.process.kill("SIGTERM");
  expect(await answer).toBe("at last");
  expect(agent?.closing).toMatchObject({ code: 1012 });
  expect(await node.ended).toBe(0);
  expect(node.events.at(-1)).toMatchObject({ event: "stopped", by_signal: true, in_order: true });
  expect(await seenFrom()).toBe("left");
});

test("requests still open after 30 s are cut off, with a nonzero exit code", { timeout: 120_000 }, async () => {
  const { node, answer } = await nodeWithClient("/never");
  node.process.kill("SIGTERM");
  expect(await node.ended).toBe(1);
  expect(await answer).toBe("cut off");
  expect(node.events.at(-1)).toMatchObject({ event: "stopped", in_order: false });
  expect(node.events.at(-2)).toMatchObject({ message: "cut off what was still open after 30 s" });
});

test("a second signal stops the node at once, with a nonzero exit code", { timeout: 120_000 }, async () => {
  const { node, answer } = await nodeWithClient("/never");
  node.process.kill("SIGTERM");
  const isWaiting = async () => JSON.stringify(node.events).includes("wait for their answers");
  await until("it waits for the client", PATIENCE_MS, isWaiting);
  // A signal that follows sooner counts as a copy of the first.
  await sleep(ONE_REQUEST_MS);
  node.process.kill("SIGTERM");
  expect(await node.ended).toBe(1);
  expect(await answer).toBe("cut off");
  expect(JSON.stringify(node.events)).toContain("stopped at once, by a second signal");
});
