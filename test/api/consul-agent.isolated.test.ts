/** The requests that an agent makes for Consul's clients. */
import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { Publisher } from "../../addons/consul/agent/publisher.ts";
import { Upstream } from "../../addons/consul/agent/upstream.ts";
import { reasonOf } from "../../client/errors.ts";
import { HubSocket } from "../../infra/agent/hub-socket.ts";
import { signed, startEdge } from "./edge-in-process.ts";

const EDGE = "http://edge.test";
const OPERATOR = { sub: "team", roles: ["operator"] };

afterEach(() => void vi.unstubAllGlobals());

function upstreamIn(namespace: string | null): Upstream {
  const stop = new AbortController().signal;
  const context = { edges: [EDGE], token: () => signed(OPERATOR), coordinates: null, namespace, log: () => {}, stop };
  return new Upstream(context, { name: "node", address: "node.test" });
}

test.each([
  [null, 200],
  ["shop", 200],
  ["default", 403],
])(
  "at an agent with the namespace %s, a token for shop creates a session with status %i",
  async (namespace, status) => {
    const edge = await startEdge();
    vi.stubGlobal("fetch", (url: string, { method = "GET", headers }: RequestInit) =>
      edge.send(url.slice(EDGE.length), { method, headers: Object.fromEntries(new Headers(headers)) }),
    );
    const headers = { authorization: `Bearer ${await signed({ ...OPERATOR, namespaces: ["shop"] })}` };
    const response = await upstreamIn(namespace).write(new URL("/v1/session/create", EDGE), { method: "PUT", headers });
    expect(response.status).toBe(status);
  },
);

test("the reason for an unreachable edge is the network's error", async () => {
  const cause = Object.assign(new Error(), { code: "ECONNREFUSED" });
  vi.stubGlobal("fetch", () => Promise.reject(new TypeError("fetch failed", { cause })));
  expect(await upstreamIn(null).identity().catch(reasonOf)).toBe("ECONNREFUSED");
});

function describeService(url: string) {
  const registration = { cluster_id: "web", endpoints: [{ url }], services: [{ name: "web" }], ttl_ms: 15_000 };
  return { registration, heartbeat: {} };
}

async function startLab({ hasHeartbeats = true } = {}) {
  const edge = await startEdge();
  const noSockets = vi.spyOn(HubSocket, "open").mockResolvedValue(null);
  onTestFinished(() => noSockets.mockRestore());
  vi.stubGlobal("fetch", (url: string, { method = "GET", headers, body }: RequestInit) =>
    edge.send(url.slice(EDGE.length), {
      method,
      headers: Object.fromEntries(new Headers(headers)),
      ...(body && { body: body as string }),
    }),
  );
  const send = async (method: string, path: string, body?: object) => {
    const response = await edge.send(path, { method, role: "operator", ...(body && { body: JSON.stringify(body) }) });
    return JSON.parse((await response.text()) || "null");
  };
  const startAgent = async (url: string): Promise<Publisher> => {
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    if (!hasHeartbeats) stop.abort();
    const context = { edges: [EDGE], token: () => signed(OPERATOR), coordinates: null, namespace: null, log: () => {} };
    const publisher = new Publisher("web", upstreamIn(null), { ...context, stop: stop.signal });
    expect(await publisher.set(describeService(url))).toBeNull();
    return publisher;
  };
  return { send, startAgent };
}

test("an operator's drain outlasts the restart of an agent with an operator's token", async () => {
  const { send, startAgent } = await startLab();
  const first = await startAgent("https://a.test");
  await send("POST", "/api/clusters/web/drain");
  await first.set(null);
  expect(await send("GET", "/api/clusters/web")).toMatchObject({ status: 404 });
  const second = await startAgent("https://a.test");
  expect(await send("GET", "/api/clusters/web")).toMatchObject({ state: "draining" });
  await second.set(null);
});

test("a replaced agent does not remove its successor", async () => {
  const { send, startAgent } = await startLab();
  const first = await startAgent("https://a.test");
  const second = await startAgent("https://b.test");
  await first.set(null);
  expect((await send("GET", "/api/clusters/web")).endpoints).toMatchObject([{ url: "https://b.test" }]);
  await second.set(null);
});

test("a change at an agent that has not noticed its replacement does not take the service back", async () => {
  const { send, startAgent } = await startLab({ hasHeartbeats: false });
  const first = await startAgent("https://a.test");
  await first.set(describeService("https://changed.test"));
  expect((await send("GET", "/api/clusters/web")).endpoints).toMatchObject([{ url: "https://changed.test" }]);
  const second = await startAgent("https://b.test");
  await first.set(describeService("https://a.test"));
  expect((await send("GET", "/api/clusters/web")).endpoints).toMatchObject([{ url: "https://b.test" }]);
  for (const agent of [first, second]) await agent.set(null);
});

test("an operator's drain outlasts a deregistration at an edge", async () => {
  const { send } = await startLab();
  const register = () => send("PUT", "/v1/agent/service/register", { Name: "web", Address: "a.test" });
  await register();
  const [{ cluster_id }] = (await send("GET", "/api/clusters")).clusters;
  await send("POST", `/api/clusters/${cluster_id}/drain`);
  await send("PUT", "/v1/agent/service/deregister/web");
  expect((await send("GET", "/api/clusters")).clusters).toEqual([]);
  await register();
  expect((await send("GET", "/api/clusters")).clusters).toMatchObject([{ state: "draining" }]);
});
