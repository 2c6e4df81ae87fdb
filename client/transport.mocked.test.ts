import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { SESSION_HEADER, type SessionRequest, WATCH_HEADER, WINDOW_LENGTH } from "../lib/session-protocol.ts";
import { Edges } from "./edges.ts";
import { type Connection, openSocket } from "./node-socket.ts";

vi.mock("./node-socket.ts", () => ({
  canOpenSockets: () => true,
  openSocket: vi.fn(),
  afterThisTurn: (task: () => void) => setTimeout(task, 0),
  unref: (timer: unknown) => timer,
}));

class FakeSocket extends EventTarget {
  readonly messages: SessionRequest[] = [];
  answersPings = true;

  send(frame: string): void {
    if (frame !== "ping") this.messages.push(...JSON.parse(frame));
    else if (this.answersPings) this.deliver("pong");
  }

  deliver(data: string): void {
    this.dispatchEvent(new MessageEvent("message", { data }));
  }

  respond(status: number, body: string): void {
    this.deliver(JSON.stringify([{ id: 1, status, headers: {}, body }]));
  }

  close(): void {
    this.dispatchEvent(new Event("close"));
  }
}

const PATH = "/api/state/k";
const WRITE = { method: "PUT", body: "1", headers: { "content-type": "application/json" } };

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
  vi.resetAllMocks();
});

async function warmedUp({ advertises = true, accepts = true, more = {}, urls = ["http://edge.example"] } = {}) {
  const socket = new FakeSocket();
  const connection = { socket, tcp: { ref: vi.fn(), unref: vi.fn(), destroy: vi.fn() } } as unknown as Connection;
  vi.mocked(openSocket).mockResolvedValue(accepts ? connection : null);
  const headers = advertises ? { [SESSION_HEADER]: "1", ...more } : {};
  const http = vi.fn(async (_url: string, _init: RequestInit) => new Response("http", { headers }));
  vi.stubGlobal("fetch", http);
  const edges = new Edges({ edges: urls, attempts: 1 }, "auto");
  const send = async (path: string, init?: RequestInit): Promise<string> => (await edges.send(path, init)).text();
  await send(PATH);
  await send(PATH);
  return { edges, socket, http, send };
}

test("a watch avoids the open session if the edge asks for that", async () => {
  const { socket, send } = await warmedUp({ more: { [WATCH_HEADER]: "http" } });
  expect([await send("/api/watch"), socket.messages]).toEqual(["http", []]);
});

test("an edge that offers no sessions receives no upgrade, and one that refuses it is asked again only after a delay", async () => {
  await warmedUp({ advertises: false });
  expect(openSocket).not.toHaveBeenCalled();
  const { send } = await warmedUp({ accepts: false });
  expect(await send(PATH)).toBe("http");
  expect(openSocket).toHaveBeenCalledTimes(1);
  await vi.advanceTimersByTimeAsync(2_000);
  await send(PATH);
  expect(openSocket).toHaveBeenCalledTimes(2);
});

test.each<[string, (socket: FakeSocket) => void]>([
  ["closes", (socket) => socket.close()],
  ["answers 421", (socket) => socket.respond(421, "{}")],
  ["sends garbage", (socket) => socket.deliver("<html>")],
  ["falls silent", (socket) => Object.assign(socket, { answersPings: false })],
])("if the session %s, the same attempt repeats the write over HTTP with the same key", async (_, fail) => {
  const { socket, http, send } = await warmedUp();
  const answer = send(PATH, WRITE);
  await vi.advanceTimersByTimeAsync(1);
  fail(socket);
  await vi.advanceTimersByTimeAsync(4_000);
  expect(await answer).toBe("http");
  const repeated = new Headers(http.mock.lastCall?.[1].headers);
  expect(repeated.get("idempotency-key")).toBe(socket.messages[0]?.headers?.["idempotency-key"]);
});

test.each<[string, string, (socket: FakeSocket) => void]>([
  ["closes", "http://first.example", (socket) => socket.close()],
  ["falls silent", "http://second.example", (socket) => Object.assign(socket, { answersPings: false })],
])("if the session %s, the write is repeated at %s", async (_, edge, fail) => {
  const { socket, http, send } = await warmedUp({ urls: ["http://first.example", "http://second.example"] });
  const answer = send(PATH, WRITE);
  await vi.advanceTimersByTimeAsync(1);
  fail(socket);
  await vi.advanceTimersByTimeAsync(4_000);
  expect([await answer, http.mock.lastCall?.[0]]).toEqual(["http", edge + PATH]);
});

test("a timeout and an abort raise the same errors as over HTTP, and a timeout ends the session", async () => {
  const { socket, send } = await warmedUp();
  const stop = new AbortController();
  const errors = Promise.all([send(PATH).catch(String), send(PATH, { signal: stop.signal }).catch(String)]);
  stop.abort(new Error("enough"));
  await vi.advanceTimersByTimeAsync(15_010);
  expect(await errors).toEqual([
    "UnreachableError: no answer from http://edge.example (no answer in time)",
    "Error: enough",
  ]);
  expect(socket.messages).toContainEqual({ id: 2, cancel: true });
  expect(await send(PATH)).toBe("http");
});

test("the client acknowledges what it has received", async () => {
  const { socket, send } = await warmedUp();
  const answer = send(PATH);
  socket.respond(200, "x".repeat(WINDOW_LENGTH / 4));
  await Promise.all([answer, vi.advanceTimersByTimeAsync(1)]);
  expect(socket.messages).toContainEqual({ ack: expect.any(Number) });
});

test.each<[string, string, RequestInit]>([
  ["a route", "/api/route?service=a", {}],
  ["an eventual write", `${PATH}?consistency=eventual`, WRITE],
  ["a custom header", PATH, { headers: { "x-tenant": "a" } }],
  ["an option of fetch", PATH, { redirect: "manual" }],
  ["a large body", PATH, { ...WRITE, body: "1".repeat(200_000) }],
])("%s uses HTTP although a session is open", async (_, path, init) => {
  expect(await (await warmedUp()).send(path, init)).toBe("http");
});

test("an abort ends a stream that has begun, and cancels it at the hub", async () => {
  const { edges, socket } = await warmedUp();
  const stop = new AbortController();
  const sent = edges.send(PATH, { signal: stop.signal }, { isStream: true });
  await vi.advanceTimersByTimeAsync(1);
  socket.deliver(JSON.stringify([{ id: 1, status: 200, headers: {} }]));
  const response = await sent;
  stop.abort(new Error("enough"));
  await expect(response.text()).rejects.toThrow("enough");
  await vi.advanceTimersByTimeAsync(1);
  expect(socket.messages).toContainEqual({ id: 1, cancel: true });
});

const noQuorum = async () => Response.json({ code: "no_quorum", detail: "" }, { status: 503 });

test("a write whose session is lost and whose retry is refused has an unknown outcome", async () => {
  const { socket, http, send } = await warmedUp();
  http.mockImplementation(noQuorum);
  const answer = send(PATH, WRITE);
  await vi.advanceTimersByTimeAsync(1);
  socket.close();
  const key = socket.messages[0]?.headers?.["idempotency-key"];
  expect(JSON.parse(await answer)).toMatchObject({ code: "outcome_unknown", idempotency_key: key });
});

test.each([
  ["ECONNRESET", "outcome_unknown"],
  ["ECONNREFUSED", "no_quorum"],
])("over HTTP, a write keeps one key, and %s followed by a refusal gives %s", async (reason, code) => {
  const cause = Object.assign(new Error(), { code: reason });
  const http = vi.fn<typeof fetch>(noQuorum).mockRejectedValueOnce(new TypeError("fetch failed", { cause }));
  vi.stubGlobal("fetch", http);
  const answer = new Edges({ edges: ["http://a", "http://b"], attempts: 2 }).send(PATH, WRITE);
  await vi.advanceTimersByTimeAsync(1);
  expect(await (await answer).json()).toMatchObject({ code });
  const keys = http.mock.calls.map(([, init]) => new Headers(init?.headers).get("idempotency-key"));
  expect(keys).toEqual([expect.any(String), keys[0]]);
});
