/** The queue before a runtime that is too slow, seen through sockets. */

import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { CodeOf } from "../../../hub-core/base/error-codes.ts";
import { LIGHT } from "../../../hub-core/base/load/demand.ts";
import { FIRST_REQUESTS } from "../../../hub-core/base/load/throttles.ts";
import { problemBody } from "../../../lib/http/problem.ts";
import { WAITS_AT_MOST_MS } from "./exchange.ts";
import { type End, type Lab, lab, type Upstream, upstream } from "./lab.test-helper.ts";
import { MAX_UNREAD, MAX_UNREAD_READS, nextWindow, PROBE } from "./upstream.ts";

const OK = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
const call = (line: string, token = "a"): string => `${line} HTTP/1.1\r\nAuthorization: Bearer ${token}\r\n\r\n`;

let runtime: Upstream;
let door: Lab;
let skippedMs = 0;

/** The requests that the runtime has got and not answered, apart from probes. */
const open = (): End[] => runtime.ends.filter(({ text }) => text.includes("Authorization"));
const probe = (): End | undefined => runtime.ends.find(({ text }) => text === PROBE);
const answer = async (end: End | undefined): Promise<void> => {
  await end?.take(end.received.length);
  end?.send(OK);
};
/** The gate has read a request once it has refused a later, malformed one. */
const settled = async (): Promise<void> => void (await (await door.client("\x01")).until(({ text }) => text !== ""));

beforeEach(async () => {
  vi.spyOn(performance, "now").mockImplementation(() => 1 + skippedMs);
  runtime = await upstream("here");
  door = await lab([runtime], undefined, null);
  // The load is not light, until a test lets time pass.
  for (let n = 0; n <= LIGHT.max; n++) runtime.edge.sheds({ priority: "read", flow: [] }, performance.now());
  for (let n = 0; n < MAX_UNREAD; n++) await door.client(call("GET /api/watch"));
  await expect.poll(() => open().length).toBe(MAX_UNREAD);
});
afterEach(() => {
  vi.restoreAllMocks();
  return door.close();
});

test("LOAD-5: a request waits while the runtime has not read the earlier ones, but not for their answers", async () => {
  await door.client(call("GET /api/route"));
  await expect.poll(probe).toBeDefined();
  expect(open().length).toBe(MAX_UNREAD);
  await answer(probe());
  await expect.poll(() => open().length).toBe(MAX_UNREAD + 1);
});

test("LOAD-5: the gate's own delay widens the window, and only the runtime's narrows it", () => {
  const settledAt = (from: number, isPrompt: boolean, probeMs: number, isLight = false) =>
    Array.from({ length: 50 }).reduce<number>((window) => nextWindow(window, isPrompt, probeMs, isLight), from);
  expect(settledAt(4, true, 200)).toBe(256);
  expect(settledAt(256, false, 5)).toBe(MAX_UNREAD);
  expect(settledAt(256, false, 200)).toBe(4);
  expect(settledAt(4, false, 200, true)).toBe(MAX_UNREAD);
  expect(settledAt(256, false, 2_000, true)).toBe(8);
});

test("LOAD-10: under light load, a bounded number of routes pass the heartbeats that wait for a slow runtime", async () => {
  skippedMs += 3_000;
  await door.client(call("PUT /api/clusters/a/heartbeat"));
  for (let n = 0; n < MAX_UNREAD_READS + 5; n++) await door.client(call("GET /api/route"));
  await settled();
  await expect.poll(() => open().length).toBe(MAX_UNREAD + MAX_UNREAD_READS);
  expect(open().filter(({ text }) => text.startsWith("PUT"))).toEqual([]);
});

test("LOAD-9: the gate logs each episode of refusals once, even if the runtime reads no report", () => {
  const log = vi.spyOn(console, "error").mockImplementation(() => undefined);
  for (const laterMs of [0, 10_000, 10_000, 20_000]) {
    for (let ms = 0; ms < laterMs; ms += 1_000) {
      skippedMs += 1_000;
      runtime.edge.sweep();
    }
    runtime.edge.countRefused("write");
  }
  expect(log.mock.calls.flat()).toEqual(Array(2).fill("overloaded: the gate refuses requests for here (class write)"));
});

test("LOAD-1: waiting requests start in the order of their classes", async () => {
  const lines = ["GET /api/clusters", "PUT /api/state/a", "GET /api/route", "PUT /api/leases/a", "GET /peer/hub"];
  for (const line of lines) await door.client(call(line));
  await settled();
  const started = (): End | undefined => open().find(({ text }) => !text.startsWith("GET /api/watch"));
  await answer(open()[0]);
  for (const line of lines.toReversed()) {
    await expect.poll(() => started()?.text).toMatch(`${line} `);
    await answer(started());
  }
});

test("LOAD-4: a request whose client has gone never reaches the runtime", async () => {
  const gone = await door.client(call("PUT /api/state/gone"));
  await door.client(call("PUT /api/state/next"));
  gone.socket.destroy();
  await settled();
  await answer(probe());
  await expect.poll(() => open().at(-1)?.text).toMatch("/api/state/next");
  expect(open().length).toBe(MAX_UNREAD + 1);
});

test("LOAD-3: a refusal says that nothing was applied, keeps the connection, and is reported to the runtime", async () => {
  const client = await door.client(`PUT /api/state/a HTTP/1.1\r\nContent-Length: 1\r\n\r\n1`);
  await settled();
  skippedMs += WAITS_AT_MOST_MS;
  runtime.edge.sweep();
  const { text } = await client.until((end) => end.text.endsWith("}"));
  expect(text).toMatch(/^HTTP\/1.1 503 .*Retry-After: 1\r\n.*Nothing was applied.*"code":"overloaded"/s);
  await expect.poll(() => runtime.ends.at(-1)?.text).toContain('{"gateRefused":{"write":1}}');
  client.send(call("GET /api/route"));
  await answer(probe());
  await expect.poll(() => open().at(-1)?.text).toMatch("/api/route");
});

test("LOAD-9: refusals whose report gets no response are part of the next report", async () => {
  const reports = (): End[] => runtime.ends.filter(({ text }) => text.includes("gateRefused") && text !== PROBE);
  runtime.edge.countRefused("write", 2);
  runtime.edge.sweep();
  await expect.poll(() => reports().length).toBe(1);
  runtime.edge.countRefused("write");
  reports()[0]?.socket.destroy();
  await expect.poll(() => runtime.edge.sweep() ?? reports()[1]?.text).toContain('{"gateRefused":{"write":3}}');
});

const BURST = FIRST_REQUESTS + 2;
const ours = (code: CodeOf<503>): string => JSON.stringify(problemBody({ status: 503, code, detail: "" }));
const REFUSALS = {
  overloaded: ours("overloaded"),
  no_quorum: ours("no_quorum"),
  "an application's own code overloaded": '{"code":"overloaded"}',
};

test.each<[string, keyof typeof REFUSALS, number]>([
  ["PUT /api/state/a", "overloaded", FIRST_REQUESTS],
  ["PUT /api/clusters/a/heartbeat", "overloaded", FIRST_REQUESTS],
  ["POST /api/clusters", "overloaded", BURST],
  ["GET /api/agent", "overloaded", BURST],
  ["PUT /api/state/a", "no_quorum", BURST],
  ["PUT /proxy/shop/", "overloaded", BURST],
  ["POST /basket", "an application's own code overloaded", BURST],
])("LOAD-6: after the runtime has answered %s with %s, it gets %i more of a burst", async (line, code, passed) => {
  const like = (token: string): End[] => open().filter(({ text }) => text.startsWith(call(line, token).slice(0, -2)));
  for (const end of open()) await answer(end);
  const first = await door.client(call(line));
  await expect.poll(() => like("a").length).toBe(1);
  const refused = like("a")[0];
  const body = REFUSALS[code];
  await refused?.take(refused.received.length);
  refused?.send(`HTTP/1.1 503 Service Unavailable\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
  await first.until(({ text }) => text.endsWith(body));
  for (const token of [...Array(BURST).fill("a"), "other", "other"]) await door.client(call(line, token));
  await expect.poll(() => like("other").length).toBe(2);
  expect(like("a").length).toBe(passed);
});

test("LOAD-2: a forwarded request takes turns with the direct ones of its caller", async () => {
  const direct = "PUT /api/state/a";
  for (const line of [direct, direct, direct, "PUT /hubs/h/api/state/a"]) await door.client(call(line));
  await settled();
  for (const end of open().slice(0, 2)) await answer(end);
  const writes = (): End[] => open().filter(({ text }) => text.startsWith("PUT"));
  await expect.poll(() => writes().length).toBe(2);
  expect(writes().filter(({ text }) => text.startsWith("PUT /hubs/")).length).toBe(1);
});

test("a large body waits with its request, and then arrives whole", async () => {
  const body = "x".repeat(3_000_000);
  await door.client(`${call("PUT /api/state/a").slice(0, -2)}Content-Length: ${body.length}\r\n\r\n${body}`);
  await expect.poll(probe).toBeDefined();
  await answer(probe());
  await expect.poll(() => open().at(-1)?.text.endsWith(body), { timeout: 20_000 }).toBe(true);
});
