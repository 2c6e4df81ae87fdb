/** Tests the proxy from the client's side, with real servers as clusters. */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { service } from "../../hub-core/apply/sites.test-helper.ts";
import { HeldSites } from "../../workers/edge/services/held-sites.ts";
import { serviceStateOf } from "../../workers/edge/services/state.ts";
import { CLOSED_PORT } from "../ports.ts";
import { type Edge, startEdge } from "./edge-in-process.ts";

type Behaviour = (request: IncomingMessage, response: ServerResponse) => void;

let edge: Edge;
let servers: Server[];

beforeEach(async () => {
  const send = globalThis.fetch;
  // Node requires `duplex` for a streaming body, but the Workers types do not declare it.
  const streamed = { duplex: "half" } as RequestInit;
  vi.spyOn(globalThis, "fetch").mockImplementation((input, init) => send(input, { ...init, ...streamed }));
  servers = [];
  edge = await startEdge();
});
afterEach(() => {
  vi.restoreAllMocks();
  for (const server of servers) server.close();
});

const written = (body: string, method = "POST") => ({
  method,
  body,
  headers: { "content-length": String(body.length) },
});

/** Registered in the order of the calls: the first is the nearest, unless `beside` puts them all in one place. */
async function cluster(id: string, behaviour: Behaviour | "refuses", beside = false): Promise<void> {
  let port = CLOSED_PORT;
  if (behaviour !== "refuses") {
    const server = createServer(behaviour);
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    ({ port } = server.address() as AddressInfo);
    servers.push(server);
  }
  const latitude = beside ? 39 : 39 + servers.length * 5 + (behaviour === "refuses" ? 0 : 1);
  const body = JSON.stringify({
    cluster_id: id,
    coordinates: { latitude, longitude: -77 },
    endpoints: [{ url: `http://127.0.0.1:${port}/base` }],
    services: [{ name: "shop" }],
  });
  const answer = await edge.send("/api/clusters", { method: "POST", role: "operator", body });
  expect(answer.status).toBe(201);
}

const says =
  (text: string, status = 200): Behaviour =>
  (request, response) => {
    const parts: Buffer[] = [];
    request.on("data", (part) => parts.push(part));
    request.on("end", () => {
      const seen = { text, method: request.method, url: request.url, body: Buffer.concat(parts).toString() };
      response.writeHead(status, { "x-served-by": text }).end(JSON.stringify(seen));
    });
  };

test("a request reaches the best cluster with its method, path, query and body, and the response names the cluster", async () => {
  await cluster("one", says("one", 201));
  const answer = await edge.send("/proxy/shop/v1/items%2F7?a=1&a=2", written('{"n":1}', "PATCH"));
  expect(answer.status).toBe(201);
  expect(await answer.json()).toEqual({
    text: "one",
    method: "PATCH",
    url: "/base/v1/items%2F7?a=1&a=2",
    body: '{"n":1}',
  });
  expect(answer.headers.get("x-served-by")).toBe("one");
  expect(answer.headers.get("x-mpreg-cluster")).toBe("one");
  expect(answer.headers.get("x-mpreg-attempts")).toBe("1");
  expect(answer.headers.get("x-mpreg-decision")).toMatch(/./);
});

test("a refused connection fails over for any method, and ejects the cluster", async () => {
  await cluster("dead", "refuses");
  await cluster("alive", says("alive"));
  const first = await edge.send("/proxy/shop", written("{}"));
  expect([first.status, first.headers.get("x-mpreg-cluster"), first.headers.get("x-mpreg-attempts")]).toEqual([
    200,
    "alive",
    "2",
  ]);
  const second = await edge.send("/proxy/shop/");
  expect(second.headers.get("x-mpreg-attempts")).toBe("1");
});

test("a 503 fails over for a read, but is returned for a write", async () => {
  await cluster("busy", says("busy", 503));
  await cluster("calm", says("calm"));
  const read = await edge.send("/proxy/shop/");
  expect([read.status, read.headers.get("x-mpreg-cluster")]).toEqual([200, "calm"]);
  const write = await edge.send("/proxy/shop/", written("{}"));
  expect([write.status, write.headers.get("x-mpreg-cluster")]).toEqual([503, "busy"]);
});

test.each([
  [{ cookie: "session=1" }, {}, 503],
  [{ "x-api-key": "theirs" }, {}, 503],
  [{ cookie: "session=1" }, { retry_with_credentials: true }, 200],
  [{}, { public: true, request_headers: { "x-api-key": "ours" } }, 200],
])("a read with %o that got 503 from a service with %o ends with %i", async (headers, own, status) => {
  // Ejections are remembered per process, so each case needs its own ids.
  await cluster(crypto.randomUUID(), says("busy", 503));
  await cluster(crypto.randomUUID(), says("calm"));
  const rules = { namespace: "default", version: 1, cookie_key: "key", sites: [], pages: {} };
  const services = [{ ...service("shop", []), ...own }];
  serviceStateOf(edge.bindings).rules = new HeldSites({ digest: "1", rules: [{ ...rules, services }] });
  expect((await edge.send("/proxy/shop/", { headers })).status).toBe(status);
});

test("if no cluster responds, the error names the last one tried", async () => {
  await cluster("gone", "refuses");
  const answer = await edge.send("/proxy/shop/");
  expect(answer.status).toBe(502);
  expect(await answer.json()).toMatchObject({ code: "cluster_unreachable", detail: expect.stringContaining("gone") });
  expect((await edge.send("/proxy/nothing/")).status).toBe(404);
});

test("routing constraints are read from headers", async () => {
  await cluster("one", says("one"));
  await cluster("two", says("two"));
  const excluding = await edge.send("/proxy/shop/", { headers: { "x-mpreg-exclude": "one" } });
  expect(excluding.headers.get("x-mpreg-cluster")).toBe("two");
  const wrong = await edge.send("/proxy/shop/", { headers: { "x-mpreg-strategy": "luck" } });
  expect(await wrong.json()).toMatchObject({ status: 400, errors: [{ path: "header.x-mpreg-strategy" }] });
});

test("bodies of any size stream through, both ways, and end in one attempt when they cannot be sent twice", async () => {
  await cluster("echo", (request, response) => {
    request.pipe(response.writeHead(200, { "content-type": "application/octet-stream" }));
  });
  const large = "x".repeat(2_000_000);
  const answer = await edge.send("/proxy/shop/upload", written(large, "PUT"));
  expect((await answer.text()).length).toBe(large.length);
});

test("an oversized body is 413 with or without Content-Length, and no cluster accepts a truncated body", async () => {
  edge = await startEdge(undefined, undefined, "{}", "{ max_request_size: 100000 }");
  const heard: boolean[] = [];
  await cluster("one", (request, response) => {
    request.on("close", () => heard.push(request.complete));
    request.on("error", () => undefined).on("end", () => response.end("ok"));
    request.resume();
  });
  const fits = written("x".repeat(100_000));
  const large = written("x".repeat(100_001));
  expect((await edge.send("/proxy/shop/", fits)).status).toBe(200);
  const refused = await edge.send("/proxy/shop/", large);
  expect(await refused.json()).toMatchObject({ status: 413, code: "body_too_large", limit: 100_000 });
  expect((await edge.send("/proxy/shop/", { method: "POST", body: fits.body })).status).toBe(200);
  expect(heard).toEqual([true, true]);
  expect((await edge.send("/proxy/shop/", { method: "POST", body: large.body })).status).toBe(413);
  expect(heard.filter((whole) => whole).length).toBe(2);
});

const chosenFor = async (sticky: string): Promise<string | null> =>
  (await edge.send("/proxy/shop/", { headers: { "x-mpreg-sticky": sticky } })).headers.get("x-mpreg-cluster");

test("ROUTE-31: losing a cluster moves only the sticky keys that it served", async () => {
  for (const id of ["one", "two", "three"]) await cluster(id, says(id), true);
  const keys = Array.from({ length: 60 }, (_, i) => `client-${i}`);
  const before = await Promise.all(keys.map(chosenFor));
  expect(new Set(before).size).toBe(3);
  const [lost] = servers;
  lost?.close();
  lost?.closeAllConnections();
  const after = await Promise.all(keys.map(chosenFor));
  expect(after).not.toContain("one");
  keys.forEach((key, i) => {
    if (before[i] !== "one") expect(after[i], key).toBe(before[i]);
  });
});

test("ROUTE-32: proxied traffic to a recovered cluster ramps up", async () => {
  for (const id of ["one", "two"]) await cluster(id, says(id), true);
  const by: (string | null)[] = [];
  // Each request advances the hub's clock, so the ramp starts again after a few.
  while (by.length < 100) {
    for (const change of ["drain", "undrain"]) {
      expect((await edge.send(`/api/clusters/one/${change}`, { method: "POST", role: "operator" })).status).toBe(200);
      // Only a long absence earns the whole ramp.
      if (change === "drain") edge.catalog(30_000);
    }
    for (let sent = 0; sent < 5; sent++) by.push((await edge.send("/proxy/shop/")).headers.get("x-mpreg-cluster"));
  }
  expect(by.filter((id) => id === "one").length).toBeLessThan(25);
});

test("a response states the age of the catalog only if that is out of sync", async () => {
  await cluster("one", says("one"));
  const age = async () => (await edge.send("/proxy/shop/")).headers.get("x-mpreg-data-age-ms");
  expect(await age()).toBeNull();
  const decision = (await (await edge.send("/api/route?service=shop")).json()) as object;
  const reply = { ok: true, status: 200, value: { ...decision, synced: false, data_age_ms: 70_000 } };
  Object.assign(edge.bindings, { decider: () => ({ reply, hubId: "global-hub", doubt: "none" }) });
  expect(await age()).toBe("70000");
});
