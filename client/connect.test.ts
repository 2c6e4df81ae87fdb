import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { afterEach, expect, test, vi } from "vitest";
import { CLOSED_PORT } from "../test/ports.ts";
import { type Client, connect } from "./connect.ts";
import { ProblemError, UnreachableError } from "./errors.ts";

interface TestEdge {
  readonly url: string;
  readonly asked: { readonly line: string; readonly headers: IncomingMessage["headers"] }[];
}
type Says = (response: ServerResponse, nth: number) => void;

const servers: Server[] = [];

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
  for (const server of servers.splice(0)) {
    server.close();
    server.closeAllConnections();
  }
});

async function edgeThat(says: Says): Promise<TestEdge> {
  const asked: TestEdge["asked"] = [];
  const server = createServer((request, response) => {
    asked.push({ line: `${request.method} ${request.url}`, headers: request.headers });
    request.resume();
    says(response, asked.length);
  });
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, asked };
}

/** An edge on a fake clock. It never answers if `answer` returns null. Returns the headers of its requests. */
function edgeOnFakeClock(answer: (nth: number) => Response | null): Headers[] {
  vi.useFakeTimers();
  const asked: Headers[] = [];
  vi.stubGlobal("fetch", (_: string, { headers, signal }: RequestInit) => {
    const response = answer(asked.push(new Headers(headers)));
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      if (response) resolve(response);
      else signal?.addEventListener("abort", () => reject(signal.reason));
    });
  });
  return asked;
}

const json =
  (status: number, body: object, headers: object = {}) =>
  (response: ServerResponse) => {
    response.writeHead(status, { "content-type": "application/json", ...headers }).end(JSON.stringify(body));
  };
const refusing = (status: number, code: string, headers: object = {}) =>
  json(status, { status, code, detail: "no" }, headers);
const put = (body: BodyInit | null): RequestInit => ({ method: "PUT", body });
const DECISION = { service: "checkout", chosen: { cluster_id: "near" } };
const STUBBED = ["http://edge.example"];
const NOWHERE = `http://127.0.0.1:${CLOSED_PORT}`;

test("the client fails over from an unreachable or failing edge, and then stays with the next one", async () => {
  const sick = await edgeThat(refusing(503, "hub_unreachable"));
  const well = await edgeThat(json(200, DECISION));
  const mpreg = connect({ edges: [NOWHERE, sick.url, well.url], token: "t" });
  expect(await mpreg.route({ service: "checkout", tags: ["a", "b"], explain: true })).toMatchObject(DECISION);
  await mpreg.route({ service: "checkout" });
  expect(sick.asked).toHaveLength(1);
  expect(well.asked.map(({ line }) => line)).toEqual([
    "GET /api/route?service=checkout&tags=a%2Cb&explain=1",
    "GET /api/route?service=checkout",
  ]);
  expect(well.asked[0]?.headers.authorization).toBe("Bearer t");
});

test("an error is thrown with its code, and a permanent one is not retried", async () => {
  const edge = await edgeThat(refusing(503, "no_eligible_cluster"));
  const error = await connect({ edges: [edge.url] })
    .route({ service: "checkout" })
    .catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(ProblemError);
  expect(error).toMatchObject({ status: 503, code: "no_eligible_cluster" });
  expect(edge.asked).toHaveLength(1);
});

test("Retry-After is honoured, and a very long one fails at once", async () => {
  const limited = (seconds: string) =>
    Response.json(
      { status: 429, code: "rate_limited", detail: "no" },
      { status: 429, headers: { "retry-after": seconds } },
    );
  const busy = edgeOnFakeClock((nth) => (nth === 1 ? limited("1") : Response.json(DECISION)));
  const decision = connect({ edges: STUBBED }).route({ service: "checkout" });
  await vi.advanceTimersByTimeAsync(999);
  expect(busy).toHaveLength(1);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(await decision).toMatchObject(DECISION);
  const closed = edgeOnFakeClock(() => limited("3600"));
  await expect(connect({ edges: STUBBED }).route({ service: "checkout" })).rejects.toThrow("rate_limited");
  expect(closed).toHaveLength(1);
});

test("a write is repeated with the same Idempotency-Key", async () => {
  const edge = await edgeThat((response, nth) => (nth === 1 ? response.destroy() : json(201, {})(response)));
  await connect({ edges: [edge.url] }).call(({ api }) => api.leases.$post({ json: { ttl_ms: 5_000 }, header: {} }));
  const keys = edge.asked.map(({ headers }) => headers["idempotency-key"]);
  expect(keys).toEqual([keys[0], keys[0]]);
  expect(keys[0]).toMatch(/^[0-9a-f-]{36}$/);
});

test("an unsafe proxied request is not retried if it may have arrived, and the service's response is returned", async () => {
  const breaking = await edgeThat((response) => response.destroy());
  const well = await edgeThat((response) => response.writeHead(503, { "x-mpreg-attempts": "1" }).end("closed today"));
  const mpreg = connect({ edges: [breaking.url, well.url] });
  await expect(mpreg.fetch("shop", "/orders", { method: "POST", body: "1" })).rejects.toBeInstanceOf(UnreachableError);
  expect([breaking.asked.length, well.asked.length]).toEqual([1, 0]);
  const answer = await mpreg.fetch("shop", "orders/7?full=1");
  expect([answer.status, await answer.text()]).toEqual([503, "closed today"]);
  expect(well.asked.map(({ line }) => line)).toEqual(["GET /proxy/shop/orders/7?full=1"]);
});

test("a stream that stalls is resumed", async () => {
  const asked = edgeOnFakeClock((nth) => {
    const event = Buffer.from(`id: ${nth}\nevent: clusters\ndata: {"type":"put","cluster_id":"c${nth}"}\n\n`);
    const body = new ReadableStream({ start: (stream) => stream.enqueue(event) });
    return new Response(body, { headers: { "content-type": "text/event-stream" } });
  });
  const reasons: string[] = [];
  const interrupted = (reason: string) => void reasons.push(reason);
  const seen: unknown[] = [];
  const read = async () => {
    for await (const change of connect({ edges: STUBBED }).watch({ kinds: ["clusters"], silenceMs: 50, interrupted }))
      if (seen.push("cluster_id" in change && change.cluster_id) === 2) break;
  };
  const ended = read();
  await vi.advanceTimersByTimeAsync(49);
  expect([seen, reasons]).toEqual([["c1"], []]);
  await vi.advanceTimersByTimeAsync(2_000);
  expect([seen, reasons]).toEqual([["c1", "c2"], ["no answer in time"]]);
  expect(asked[1]?.get("last-event-id")).toBe("1");
  await ended;
});

test("an unresponsive edge times out, and the caller's signal aborts at once", async () => {
  const asked = edgeOnFakeClock(() => null);
  const mpreg = connect({ edges: STUBBED, timeoutMs: 50, attempts: 2 });
  await Promise.all([
    expect(mpreg.route({ service: "checkout" })).rejects.toThrow("no answer in time"),
    vi.advanceTimersByTimeAsync(2_000),
  ]);
  expect(asked).toHaveLength(2);
  await expect(mpreg.fetch("shop", "/", { signal: AbortSignal.abort(new Error("mine")) })).rejects.toThrow("mine");
});

test("a proxied request waits until its edge is silent too, and a streamed upload without a limit", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  const sent: { readonly init: RequestInit; readonly givenUp: () => boolean }[] = [];
  vi.stubGlobal("fetch", (url: string, init: RequestInit) => {
    if (!url.includes("/health")) sent.push({ init, givenUp: () => init.signal?.aborted === true });
    return new Promise((_, reject) => init.signal?.addEventListener("abort", () => reject(init.signal?.reason)));
  });
  const mpreg = connect({ edges: ["http://edge.example"], attempts: 1 });
  const bodies = [null, new Uint8Array(10 * 32 * 1_024), new ReadableStream()];
  const ends = [mpreg.route({ service: "shop" }), ...bodies.map((body) => mpreg.fetch("shop", "/", put(body)))];
  for (const end of ends) end.catch(() => undefined);
  const after = async (ms: number) => {
    await vi.advanceTimersByTimeAsync(ms);
    return sent.map(({ givenUp }) => givenUp());
  };
  expect(await after(14_000)).toEqual([false, false, false, false]);
  expect(await after(17_000)).toEqual([true, false, false, false]);
  expect(await after(110_000)).toEqual([true, false, false, false]);
  expect(await after(20_000)).toEqual([true, true, true, false]);
  expect(await after(3_600_000)).toEqual([true, true, true, false]);
});

test("the platform's fetch gets all options that a caller gives", async () => {
  const moved = await edgeThat((response) => response.writeHead(302, { location: "/elsewhere" }).end());
  const answer = await connect({ edges: [moved.url] }).fetch("shop", "/", { redirect: "manual" });
  expect([answer.status, moved.asked.length]).toEqual([302, 1]);
});

test("a watch resumes at the next edge after its last change", async () => {
  const event = (id: number) => `id: ${id}\nevent: clusters\ndata: {"type":"put","cluster_id":"c${id}"}\n\n`;
  const streams = (text: string) => (response: ServerResponse) =>
    response.writeHead(200, { "content-type": "text/event-stream" }).end(text);
  const first = await edgeThat((response, nth) => (nth === 1 ? streams(event(1))(response) : response.destroy()));
  const second = await edgeThat(streams(event(2)));
  const seen: unknown[] = [];
  for await (const change of connect({ edges: [first.url, second.url] }).watch({ kinds: ["clusters"] })) {
    seen.push(change);
    if (seen.length === 2) break;
  }
  expect(seen).toEqual([1, 2].map((id) => ({ kind: "clusters", type: "put", cluster_id: `c${id}` })));
  expect(second.asked[0]?.headers["last-event-id"]).toBe("1");
});

test("a large integer is a bigint, and exactNumber converts every inexact number", async () => {
  const text =
    '{"key":"k","value":{"id":1234567890123456789,"price":2.10,"count":3,"note":"1.0, \\"2.0\\" 1234567890123456789"}}';
  const edge = await edgeThat((response) => response.writeHead(200).end(text));
  const read = (mpreg: Client) => mpreg.call(({ api }) => api.clusters.$get({ query: {} })) as Promise<unknown>;
  expect(await read(connect({ edges: [edge.url] }))).toMatchObject({ value: { id: 1234567890123456789n, price: 2.1 } });
  expect(await read(connect({ edges: [edge.url], exactNumber: Number }))).toEqual(JSON.parse(text));
  const exactNumber = (digits: string) => (/^-?\d+$/.test(digits) ? BigInt(digits) : digits);
  expect(await read(connect({ edges: [edge.url], exactNumber }))).toEqual({
    key: "k",
    value: { id: 1234567890123456789n, price: "2.10", count: 3, note: '1.0, "2.0" 1234567890123456789' },
  });
  const stream = await edgeThat((response) => {
    response.writeHead(200, { "content-type": "text/event-stream" });
    response.write('id: 1\nevent: state\ndata: {"type":"put","key":"k","value":[1234567890123456789]}\n\n');
  });
  for await (const change of connect({ edges: [stream.url] }).watch({ kinds: ["state"] })) {
    expect(change).toMatchObject({ key: "k", value: [1234567890123456789n] });
    break;
  }
});

test("a value that is given as text is sent with its digits, and a bigint is never rounded", async () => {
  const sent: string[] = [];
  const server = createServer(async (request, response) => {
    sent.push(`${request.headers["content-type"]} ${await new Response(Readable.toWeb(request) as BodyInit).text()}`);
    json(200, {})(response);
  }).listen(0, "127.0.0.1");
  servers.push(server);
  await once(server, "listening");
  const mpreg = connect({ edges: [`http://127.0.0.1:${(server.address() as AddressInfo).port}`] });
  const put = (value: unknown, body?: string) =>
    mpreg.call(({ api }) =>
      api.state[":key{[^]+}"].$put(
        { param: { key: "k" }, query: {}, header: {}, json: value },
        body === undefined ? {} : { init: { body } },
      ),
    );
  await put(null, "1234567890123456789");
  await put(1234567890123456789n);
  expect(sent).toEqual(Array(2).fill("application/json 1234567890123456789"));
});

test("blanks around an edge or a token are ignored, and a parameter that is null is not sent", async () => {
  const edge = await edgeThat(json(200, {}));
  const mpreg = connect({ edges: [` ${edge.url}/ `], token: "\ufeff\nsecret\r\n" });
  await mpreg.route({ service: "web", sticky: null as never });
  expect(edge.asked).toMatchObject([
    { line: "GET /api/route?service=web", headers: { authorization: "Bearer secret" } },
  ]);
});

test("a token with a line break inside is refused without being quoted", async () => {
  edgeOnFakeClock(() => Response.json({}));
  const read = connect({ edges: ["http://a"], token: "sec\nret", attempts: 1 }).state.get("k");
  await expect(read).rejects.toMatchObject({ name: "TypeError", message: expect.not.stringContaining("sec\nret") });
});

test("a key that is undefined is not written under that name", async () => {
  const asked = edgeOnFakeClock(() => Response.json({}));
  await expect(connect({ edges: ["http://a"] }).state.put(undefined as never, 1)).rejects.toThrow("must be a string");
  expect(asked).toEqual([]);
});

test.each([Infinity, 2 ** 31])("a request with the timeout %d keeps waiting", async (timeoutMs) => {
  const asked = edgeOnFakeClock(() => null);
  const ended = vi.fn();
  connect({ edges: ["http://a"], timeoutMs })
    .state.get("k")
    .then(ended, ended);
  await vi.advanceTimersByTimeAsync(60_000);
  expect([asked.length, ended.mock.calls]).toEqual([1, []]);
});

test("heartbeats continue after a report that never ends, which counts as a failure", async () => {
  const asked = edgeOnFakeClock(() => Response.json({}));
  const report = vi.fn(async () => ({}));
  const failed = vi.fn();
  const registration = { cluster_id: "c", endpoints: [], services: [], ttl_ms: 3_000 };
  const cluster = await connect({ edges: ["http://a"] }).register(registration, { report, failed });
  report.mockReturnValueOnce(new Promise(() => undefined));
  await vi.advanceTimersByTimeAsync(4_500);
  expect(failed.mock.calls).toMatchObject([[{ message: "the report function gave no result within 3000 ms" }]]);
  expect(asked).toHaveLength(2);
  await cluster.close();
});

test("an edge that is undefined is named in the error", () => {
  expect(() => connect({ edges: [undefined as never] })).toThrow("undefined is not an http or https URL");
});

test("a report that returns null still sends the heartbeat", async () => {
  const asked = edgeOnFakeClock(() => Response.json({}));
  const failed = vi.fn();
  const registration = { cluster_id: "c", endpoints: [], services: [], ttl_ms: 3_000 };
  const mpreg = connect({ edges: ["http://a"] });
  const cluster = await mpreg.register(registration, { report: () => null as never, failed });
  await vi.advanceTimersByTimeAsync(1_500);
  expect([asked.length, failed.mock.calls]).toEqual([2, []]);
  await cluster.close();
});

test("a 204 succeeds in a browser, which gives it an empty body instead of none", async () => {
  const empty = { value: new Blob([]).stream() };
  const asked = edgeOnFakeClock(() => Object.defineProperty(new Response(null, { status: 204 }), "body", empty));
  const { call } = connect({ edges: ["http://a"], attempts: 1 });
  expect(await call(({ api }) => api.clusters[":id"].$delete({ param: { id: "c" }, header: {} }))).toBeNull();
  expect(asked).toHaveLength(1);
});

test("a write succeeds on a page that is served over plain HTTP, which has no crypto.randomUUID", async () => {
  vi.stubGlobal("crypto", { getRandomValues: crypto.getRandomValues.bind(crypto) });
  const asked = edgeOnFakeClock(() => Response.json({}));
  await connect({ edges: ["http://a"], exactNumber: String }).state.put("k", 1);
  expect(asked[0]?.get("idempotency-key")).toMatch(/^[\da-f-]{36}$/);
});

test("a proxied POST is not repeated if its answer redirects to an address that refuses connections", async () => {
  const edge = await edgeThat((response) =>
    response.writeHead(response.req.method === "POST" ? 303 : 200, { location: NOWHERE }).end(),
  );
  const order = connect({ edges: [NOWHERE, edge.url] }).fetch("shop", "/orders", { method: "POST", body: "{}" });
  await expect(order).rejects.toMatchObject({ name: "TypeError", cause: { code: "ECONNREFUSED" } });
  expect(edge.asked.map(({ line }) => line)).toEqual(["POST /proxy/shop/orders"]);
});
