import { once } from "node:events";
import { createServer, get } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { clusterView } from "../../hub-core/catalog/routing/testing/memory-catalog.ts";
import { type Client, type ConnectOptions, connect } from "../connect.ts";
import { TestEdge } from "../local/edge.test-helper.ts";

const HERE = { lat: 53.35, lon: -6.25 };
vi.setConfig({ testTimeout: 180_000 });
const realFetch = globalThis.fetch;
const senders = {
  fetch: async (url: string) => void (await (await realFetch(url)).text()),
  "node:http": (url: string) => new Promise((done) => get(url, (response) => response.resume().on("end", done))),
};

/** Two clusters at the client's place, on loopback. They count the connections that end without a byte. */
async function setUp(options: Partial<ConnectOptions> = {}, proxy?: string) {
  const edge = new TestEdge(proxy);
  const seen = { probes: 0, requests: 0 };
  for (const id of ["a", "b"]) {
    const server = createServer((_, response) => response.end(String(++seen.requests)));
    server.on("connection", (socket) => socket.on("close", () => (seen.probes += Number(socket.bytesRead === 0))));
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close().closeAllConnections());
    const endpoints = [{ url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, weight: 1 }];
    edge.catalog.putCluster(
      clusterView(id, { at: { latitude: HERE.lat, longitude: HERE.lon }, record: { endpoints } }),
    );
  }
  return { edge, seen, client: connect({ edges: edge.edges, transport: "http", ...options }) };
}

async function call(client: Client, send: (url: string) => Promise<unknown>, times: number): Promise<void> {
  for (let i = 0; i < times; i++) await send((await client.route({ service: "api", ...HERE })).chosen.url);
}

async function kinds(client: Client, place: object = HERE): Promise<unknown[]> {
  const { explain } = await client.route({ service: "api", explain: true, ...place });
  return explain?.candidates.map(({ evidence }) => evidence?.kind) ?? [];
}

test.each(Object.entries(senders))("LAT-11: requests with %s after a route teach the client", async (_, send) => {
  const { edge, seen, client: first } = await setUp();
  let client = first;
  await call(client, send, 8);
  let sent = 8;
  while ((await kinds(client)).some((kind) => kind !== "connection")) {
    // On a busy machine, a client distrusts its handshakes, and repeats them only after minutes. A new one tries at once.
    if (sent % 32 === 0) client = connect({ edges: edge.edges, transport: "http" });
    await call(client, send, 1);
    sent += 1;
    await sleep(250);
  }
  expect(seen.requests).toBe(sent);
  expect(seen.probes).toBeGreaterThan(0);
  expect(seen.probes).toBeLessThanOrEqual(sent);
  // A program that asks for several places asks for others.
  expect(await kinds(client, { lat: HERE.lat + 0.01, lon: HERE.lon })).toEqual([undefined, undefined]);
});

test.each([
  ["the federation's switch", {}, "{ probes: false }", true],
  ["the proxy's address rules", {}, "{ private_endpoints: false }", true],
  ["the client's switch", { probes: false }, undefined, false],
])("LAT-11: %s stops the probes", async (_, options, proxy, asksForRules) => {
  const { client, seen, edge } = await setUp(options, proxy);
  await call(client, senders.fetch, 30);
  expect([edge.paths.includes("/api/latency/paths"), seen]).toEqual([asksForRules, { probes: 0, requests: 30 }]);
});

test("LAT-11: routes that no request follows cause no probe and no further call", async () => {
  const { client, seen, edge } = await setUp();
  await call(client, async () => undefined, 30);
  expect([new Set(edge.paths), seen.probes]).toEqual([new Set(["/api/route"]), 0]);
});
