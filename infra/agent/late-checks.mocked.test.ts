/** An agent on virtual time, beside services whose health pages are slow. */
import type { Socket } from "node:net";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { PodChecker } from "../../addons/kubernetes/pods.ts";
import { parseClusterFile } from "../../hub-core/services/files/cluster-file.ts";
import type { CheckResponse } from "../../lib/checks/response.ts";
import { pause } from "../../lib/waits.ts";
import { Agent } from "./agent.ts";
import { requestOn, withConnection } from "./check-connection.ts";
import { HubSocket } from "./hub-socket.ts";
import type { HeartbeatBody } from "./probe.ts";
import { MAX_LATE_ANSWERS } from "./repeated-check.ts";
import { SiteHosts } from "./site-hosts.ts";
import * as tokenEnd from "./token-end.ts";

vi.mock("./check-connection.ts");

type Page = { readonly ms?: number; readonly status?: number; readonly in_flight?: number };
const HUNG: Page = { ms: Infinity };
let pages: Record<string, Page>;
let open: Set<AbortSignal>;
let onAsk: (type: string) => void;
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

beforeEach(() => {
  vi.useFakeTimers();
  [pages, open, onAsk] = [{}, new Set(), () => undefined];
  vi.spyOn(SiteHosts.prototype, "current").mockResolvedValue(new Map());
  vi.mocked(withConnection).mockImplementation((_url, _tls, _signal, use) => use({} as Socket));
  vi.mocked(requestOn).mockImplementation(async (_socket, url, _request, signal) => {
    const { ms, status = 200, in_flight = 0 } = pages[url.slice(-1)] ?? {};
    open.add(signal);
    if (ms) await pause(ms, signal);
    open.delete(signal);
    signal.throwIfAborted();
    const { headers, body } = Response.json({ in_flight });
    return { status, headers, body, encoding: null } as CheckResponse;
  });
});
afterEach(() => void vi.restoreAllMocks().useRealTimers());

/** Returns 1 s before the next checks of the services `a` and `b`. */
async function start({ threshold, timeout = "2s" }: { threshold?: number | undefined; timeout?: string } = {}) {
  const services = ["a", "b"].map((name) => ({
    name,
    capacity: 10,
    health: { url: `http://127.0.0.1:1/${name}`, timeout },
  }));
  const cluster = {
    id: "c",
    coordinates: { latitude: 0, longitude: 0 },
    endpoints: ["http://127.0.0.1:1"],
    ttl: "30s",
  };
  const parsed = parseClusterFile(JSON.stringify({ cluster, services }), {});
  if (!parsed.ok) throw new Error(JSON.stringify(parsed));
  const reports: HeartbeatBody[] = [];
  const sent: string[] = [];
  const ask = async (type: string, report: HeartbeatBody): Promise<object> => {
    sent.push(type);
    onAsk(type);
    if (type === "heartbeat") reports.push(report);
    return { status: 200, body: { registration: 1, unhealthy_threshold: threshold } };
  };
  const socket = { ask, ping: () => null, close: () => null, closing: null, ended: new AbortController().signal };
  vi.spyOn(HubSocket, "open").mockResolvedValue(socket as unknown as HubSocket);
  const stop = new AbortController();
  const context = {
    edges: ["http://127.0.0.1:1"],
    token: async () => null,
    coordinates: null,
    namespace: null,
    log: () => null,
  };
  void new Agent({ ...context, file: parsed.value, stop: stop.signal }).run();
  await pass(1_000);
  return { reports, sent, stop, hasFailed: (name = "a") => reports.some((each) => !each.services[name]?.healthy) };
}

test("single late answers are no failure, and their load is reported at once", async () => {
  const { reports, hasFailed } = await start();
  for (const in_flight of [4, 7]) {
    pages.a = { ms: 2_500, in_flight };
    await pass(3_700);
    expect(reports.at(-1)?.in_flight).toBe(in_flight);
    pages.a = {};
    await pass(1_300);
  }
  expect(hasFailed()).toBe(false);
});

test.each([
  [HUNG, undefined, 5_000],
  [HUNG, 1, 2_000],
  [HUNG, 3, 8_000],
  [{ ms: 2_500, in_flight: 9 }, undefined, 5_000],
  [{ status: 503 }, 3, 0],
  [{ ms: 2_500, status: 503, in_flight: 50 }, 3, 2_500],
])("a full service whose page becomes %o fails, with the threshold %s, after %i ms", async (page, threshold, ms) => {
  pages.a = { in_flight: 50 };
  const { hasFailed } = await start({ threshold });
  pages.a = page;
  await pass(1_000 + ms - 10);
  expect(hasFailed()).toBe(false);
  await pass(200);
  expect([hasFailed("a"), hasFailed("b")]).toEqual([true, false]);
});

test("a growing queue is no failure, until its answers stop", async () => {
  const { reports, hasFailed } = await start();
  for (const ms of [4_000, 10_000, 20_000]) {
    pages.a = { ms, in_flight: ms / 100 };
    await pass(40_000);
    expect(reports.at(-1)).toMatchObject({ in_flight: ms / 100, load: 0 });
  }
  expect(hasFailed()).toBe(false);
  pages.a = HUNG;
  await pass(55_000);
  expect(hasFailed()).toBe(true);
});

test("a late answer does not undo a newer failure", async () => {
  const { reports } = await start();
  pages.a = { ms: 4_000, in_flight: 50 };
  await pass(2_000);
  pages.a = { status: 500 };
  await pass(3_500);
  expect(reports.at(-1)?.services.a?.healthy).toBe(false);
});

test("services that have never answered are not registered, and their connections are bounded and closed", async () => {
  pages = { a: HUNG, b: HUNG };
  const { sent, stop } = await start({ timeout: "500ms" });
  await pass(28_000);
  expect(open.size).toBe(2 * MAX_LATE_ANSWERS);
  stop.abort();
  await pass(1_000);
  expect([sent, open.size]).toEqual([[], 0]);
});

test("a slow check does not hold back the failure of another service", async () => {
  const { hasFailed } = await start({ timeout: "10s" });
  pages.a = HUNG;
  await pass(2_000);
  pages.b = { status: 500 };
  await pass(1_200);
  expect([hasFailed("a"), hasFailed("b")]).toEqual([false, true]);
});

const FAILS: Page = { ms: 150, status: 503 };

/** Lets time pass in which no timer runs, while the page of the service `a` changes. */
function pauseProcess(page: Page, ms = 40_000): void {
  const now = performance.now.bind(performance);
  performance.now = () => now() + ms;
  pages.a = page;
}

test.each(
  [FAILS, HUNG, { ms: 5_000, status: 503 }].flatMap((page) => [
    ["between two checks", page, 0, 1_500] as const,
    ["while the agent waits for a check", page, 50, 1_020] as const,
    ["during a slow check", page, 800, 1_500] as const,
  ]),
)("REG-145: after a pause %s, no report calls a service with %o healthy", async (_, page, ms, pausedAfterMs) => {
  const { reports } = await start({ timeout: "10s" });
  pages.a = { ms };
  await pass(pausedAfterMs);
  pauseProcess(page);
  reports.length = 0;
  await pass(15_000);
  const healthOf = (name: string) => new Set(reports.map(({ services }) => services[name]?.healthy));
  expect([healthOf("a"), healthOf("b")]).toEqual([new Set([false]), new Set([true])]);
});

test("REG-145: after a pause during the registration, the first heartbeat has new results", async () => {
  onAsk = (type) => type === "register" && pauseProcess(FAILS);
  const { reports } = await start();
  expect(reports[0]?.services.a?.healthy).toBe(false);
});

test("REG-145: after a pause just before a heartbeat, that heartbeat has new results", async () => {
  const { reports } = await start();
  reports.length = 0;
  vi.spyOn(tokenEnd, "isSuperseded").mockImplementationOnce(async () => {
    pauseProcess(FAILS);
    return false;
  });
  await pass(15_000);
  expect(reports[0]?.services.a?.healthy).toBe(false);
});

test("a pause within the TTL does not end the patience with a queue", async () => {
  const { hasFailed } = await start();
  pages.a = { ms: 4_000, in_flight: 40 };
  await pass(20_000);
  pauseProcess(pages.a, 15_000);
  await pass(20_000);
  expect(hasFailed()).toBe(false);
});

test("after a pause, a hung service does not hold back the report of a healthy one", async () => {
  const { reports } = await start({ timeout: "20s" });
  pauseProcess(HUNG);
  reports.length = 0;
  await pass(3_500);
  expect(reports[0]?.services).toMatchObject({ a: { healthy: false }, b: { healthy: true } });
});

test("a pause does not end a drain while requests are in flight", async () => {
  const { sent, stop } = await start();
  pages.a = { ms: 4_000, in_flight: 40 };
  await pass(20_000);
  // The pause must outlast the TTL of the last heartbeat, but not the drain's time limit.
  const heartbeats = sent.length;
  while (sent.length === heartbeats) await pass(100);
  await pass(9_000);
  stop.abort();
  await pass(1_000);
  pauseProcess(pages.a, 17_500);
  await pass(6_000);
  expect(sent.at(-1)).toBe("drain");
});

test("a drain does not take a tolerated time-out for an idle service", async () => {
  const { sent, stop } = await start({ threshold: 10 });
  pages.a = HUNG;
  stop.abort();
  await pass(15_000);
  expect(sent.at(-1)).toBe("drain");
  pages.a = {};
  await pass(3_000);
  expect(sent.at(-1)).toBe("leave");
});

test("the time-outs of a pod that has passed count towards the threshold", async () => {
  const checker = Object.assign(new PodChecker(), { threshold: 3 });
  const healthy: boolean[] = [];
  for (const page of [HUNG, {}, HUNG, HUNG, HUNG, {}, { status: 500 }, HUNG]) {
    pages.a = page;
    const problem = checker.problemOf(["http://127.0.0.1:1/a"], { health: "tcp" });
    await pass(2_000);
    healthy.push((await problem) === null);
  }
  expect(healthy).toEqual([false, true, true, true, false, true, false, false]);
});
