import { afterEach, expect, test, vi } from "vitest";
import { Edges } from "../../client/edges.ts";
import { UnreachableError } from "../../client/errors.ts";
import { parseClusterFile } from "../../hub-core/services/files/cluster-file.ts";
import { Agent } from "./agent.ts";
import { HubSocket, SocketClosed } from "./hub-socket.ts";
import { ServiceChecks } from "./service-checks.ts";
import { Standby } from "./standby.ts";

const FILE = `
cluster: { id: c, coordinates: { latitude: 0, longitude: 0 }, endpoints: ["http://127.0.0.1:1"] }
services: [{ name: s }]
`;

afterEach(() => void vi.restoreAllMocks().useRealTimers());

test("an agent moves to the next edge if a hub closes the socket before it accepts the registration", async () => {
  const parsed = parseClusterFile(FILE, {});
  if (!parsed.ok) throw new Error("the cluster file is invalid");
  const stop = new AbortController();
  const dialled: string[] = [];
  const dismissed = { ask: () => Promise.reject(new SocketClosed({ code: 1012, reason: "left" })), close: () => null };
  vi.spyOn(HubSocket, "open").mockImplementation(async (url) => {
    if (dialled.push(new URL(url).hostname) === 3) stop.abort();
    return dismissed as unknown as HubSocket;
  });
  const edges = ["http://first", "http://second"];
  const context = { edges, token: async () => null, coordinates: null, namespace: null, log: () => undefined };
  await new Agent({ ...context, file: parsed.value, stop: stop.signal }).run();
  expect(dialled).toEqual(["first", "second", "first"]);
});

test.each([
  ["takes over if the cluster is still free", 3, true],
  ["does not replace a newer one that has just taken over", 4, false],
])("an older standby %s", async (_, present, takesOver) => {
  const parsed = parseClusterFile(FILE, {});
  if (!parsed.ok) throw new Error("the cluster file is invalid");
  vi.useFakeTimers();
  let registrations = 0;
  const ask = async (type: string): Promise<object> => {
    if (type === "register") return { status: 201, body: { registration: ++registrations } };
    if (type === "standby") return { status: 200, body: { registration: present } };
    throw new SocketClosed({ code: 4409, reason: "" });
  };
  vi.spyOn(HubSocket, "open").mockResolvedValue({ ask, close: () => null } as unknown as HubSocket);
  vi.spyOn(Standby.prototype, "observe").mockImplementation(async () => {
    const cluster = { hub_id: "h", state: "passing", registration: 3, instance_draining: false, cause: null };
    return { type: "observed", askedAt: Date.now(), at: Date.now(), cluster, isLeaving: true, newerStandbys: 1 };
  });
  const stop = new AbortController();
  const context = { edges: ["http://a"], token: async () => null, coordinates: null, namespace: null, log: () => null };
  const ended = new Agent({ ...context, file: parsed.value, stop: stop.signal }).run();
  await vi.advanceTimersByTimeAsync(2_900);
  stop.abort();
  await ended;
  expect(registrations).toBe(takesOver ? 2 : 1);
});

/** Stops an agent as its hub fails. Returns the writes that an edge has accepted, with their virtual times. */
async function stopDuringOutage(outageMs: number, isOtherEdgeUp = true) {
  const parsed = parseClusterFile(FILE, {});
  if (!parsed.ok) throw new Error("the cluster file is invalid");
  vi.useFakeTimers();
  const startedAt = Date.now();
  const stop = new AbortController();
  const ask = async (type: string): Promise<object> => {
    if (type === "register") return { status: 201, body: { registration: 1 } };
    stop.abort();
    throw new SocketClosed({ code: 1006, reason: "" });
  };
  vi.spyOn(HubSocket, "open").mockResolvedValue({ ask, close: () => null } as unknown as HubSocket);
  const accepted: Record<string, number> = {};
  vi.spyOn(Edges.prototype, "send").mockImplementation(async (path, init) => {
    if (path === "/health" && isOtherEdgeUp) return Response.json({ node_id: "other" });
    if (Date.now() - startedAt < outageMs) throw new UnreachableError(edges, "refused");
    accepted[String(init?.method)] = Date.now() - startedAt;
    return new Response(null, { status: 204 });
  });
  const edges = ["http://first", "http://second"];
  const context = { edges, token: async () => null, coordinates: null, namespace: null, log: () => undefined };
  const ended = new Agent({ ...context, file: parsed.value, stop: stop.signal })
    .run()
    .catch((error: unknown) => error)
    .then((error) => ({ error, accepted, tookMs: Date.now() - startedAt }));
  await vi.advanceTimersByTimeAsync(60_000);
  return ended;
}

test("an agent that stops while its hub fails drains and removes its cluster once another hub accepts that", async () => {
  expect(await stopDuringOutage(12_000)).toMatchObject({
    error: undefined,
    accepted: { POST: 12_000, DELETE: 22_000 },
  });
});

test("an agent without open requests retries its drain for only 25 s", async () => {
  expect(await stopDuringOutage(Infinity)).toMatchObject({ error: expect.any(UnreachableError), tookMs: 25_000 });
});

test("an agent without open requests exits at once if no edge answers", async () => {
  expect(await stopDuringOutage(Infinity, false)).toMatchObject({ error: expect.any(UnreachableError), tookMs: 0 });
});

test.each([
  ["drains for 10 s without proxy.edge_freshness", undefined, false, 10_000],
  ["drains until edges have left its cluster, and then gives open requests their usual time", 21_000, false, 28_000],
  ["outlasts the edges' catalogs even if that takes longer than drain_timeout", 81_000, false, 88_000],
  ["exits at once from standby without proxy.edge_freshness", undefined, true, 0],
  ["exits from standby only when edges know its successor's endpoints", 21_000, true, 19_000],
])("a stopped agent %s", async (_, spread_ms, isReplaced, expectedMs) => {
  const parsed = parseClusterFile(FILE, {});
  if (!parsed.ok) throw new Error("the cluster file is invalid");
  vi.useFakeTimers();
  const ask = async (type: string): Promise<object> =>
    type === "heartbeat" && isReplaced
      ? { status: 412, body: { code: "version_mismatch" } }
      : { status: 200, body: type === "register" ? { registration: 1, spread_ms } : {} };
  const socket = { ask, close: () => null, closing: null, ended: new AbortController().signal };
  vi.spyOn(HubSocket, "open").mockResolvedValue(socket as unknown as HubSocket);
  vi.spyOn(Standby.prototype, "observe").mockReturnValue(new Promise(() => undefined));
  const stop = new AbortController();
  const context = { edges: ["http://a"], token: async () => null, coordinates: null, namespace: null, log: () => null };
  const ended = new Agent({ ...context, file: parsed.value, stop: stop.signal }).run().then(() => Date.now());
  await vi.advanceTimersByTimeAsync(2_000);
  const stoppedAt = Date.now();
  stop.abort();
  await vi.advanceTimersByTimeAsync(120_000);
  expect((await ended) - stoppedAt).toBe(expectedMs);
});

/** Starts an agent whose hub accepts everything. `stop` resolves to the time that the agent takes to end. */
function startAccepted(): { stop(): Promise<number> } {
  const parsed = parseClusterFile(FILE, {});
  if (!parsed.ok) throw new Error("the cluster file is invalid");
  const ask = async (): Promise<object> => ({ status: 200, body: { registration: 1 } });
  const socket = { ask, ping: ask, close: () => null, closing: null, ended: new AbortController().signal };
  vi.spyOn(HubSocket, "open").mockResolvedValue(socket as unknown as HubSocket);
  const stop = new AbortController();
  const context = { edges: ["http://a"], token: async () => null, coordinates: null, namespace: null, log: () => null };
  const ended = new Agent({ ...context, file: parsed.value, stop: stop.signal }).run().then(() => Date.now());
  return {
    async stop() {
      const stoppedAt = Date.now();
      stop.abort();
      await vi.advanceTimersByTimeAsync(200_000);
      return (await ended) - stoppedAt;
    },
  };
}

test.each([
  ["waits for a request that takes as long as the proxy allows", 120_000, 120_000],
  ["ends although a request never does", Infinity, 125_000],
])("a stopped agent %s", async (_, requestMs, expectedMs) => {
  vi.useFakeTimers();
  const endsAt = Date.now() + 2_000 + requestMs;
  vi.spyOn(ServiceChecks.prototype, "read").mockImplementation(async () => [
    { name: "s", isChecked: true, healthy: true, reason: null, load: 0, failing: [], inFlight: +(Date.now() < endsAt) },
  ]);
  const agent = startAccepted();
  await vi.advanceTimersByTimeAsync(2_000);
  expect(await agent.stop()).toBe(expectedMs);
});

test("an agent asks its hub once a minute to probe an endpoint that has only ever refused connections", async () => {
  vi.useFakeTimers({ toFake: ["Date", "performance", "setTimeout", "clearTimeout", "setInterval", "clearInterval"] });
  const send = vi.spyOn(Edges.prototype, "send").mockImplementation(async () => new Response(null, { status: 202 }));
  const checksAfter = async (seconds: number): Promise<number> => {
    for (let passed = 0; passed < seconds; passed++) {
      await vi.advanceTimersByTimeAsync(1_000);
      // The connections are real.
      await new Promise(setImmediate);
    }
    return send.mock.calls.filter(([path]) => path === "/api/clusters/c/check").length;
  };
  const agent = startAccepted();
  expect([await checksAfter(14), await checksAfter(40), await checksAfter(60)]).toEqual([0, 1, 2]);
  await agent.stop();
});
