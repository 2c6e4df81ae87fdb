/** The local runtime enforces each limit of docs/internals/PLATFORM.md, and logs the call that exceeded it. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { HEAP_FLAG } from "../../infra/local/platform/heap.ts";
import type { LimitMode } from "../../infra/local/platform/limits.ts";
import { call, Planet, type Region } from "../hubs/region.ts";

const PATIENCE = { timeout: 60_000 };

const planets: Planet[] = [];
let greeting = "old";
let on: Region;
let strict: Region;
let network: Region;
let off: Region;

async function start(platformLimits: LimitMode): Promise<Region> {
  const workerEntry = join(import.meta.dirname, "../hubs/limits-worker.ts");
  const planet = await Planet.start(["us-east"], {
    platformLimits,
    workerEntry,
    variables: () => ({ GREETING: greeting }),
  });
  planets.push(planet);
  return planet.region("us-east");
}

beforeAll(async () => {
  vi.stubEnv("MINIFLARE_WORKERD_V8_FLAGS", HEAP_FLAG);
  [on, strict, network, off] = await Promise.all([start("on"), start("strict"), start("network"), start("off")]);
});

afterAll(() => Promise.all(planets.map((planet) => planet.stop())));

const bodyOf = async (region: Region, path: string): Promise<unknown> => (await call(region, path)).body;

async function expectLogged(limit: string, named: RegExp): Promise<void> {
  const line = { event: "platform_limit_exceeded", limit, call: expect.stringMatching(named) };
  await expect.poll(() => on.lines, PATIENCE).toContainEqual(expect.objectContaining(line));
}

/** Starts a server that leaves each response to the test. */
async function silentServer(): Promise<{ port: number; waiting: ServerResponse[] }> {
  const waiting: ServerResponse[] = [];
  const server = createServer((_, response) => waiting.push(response)).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return { port: (server.address() as AddressInfo).port, waiting };
}

test.each([
  ["objects", "Subrequest depth limit exceeded", /^link-1\.descend\(\)$/],
  ["workers", "error code: 1019", /^GET .*\/workers\/1$/],
])("a chain of %s may have 16 invocations, but not 17", async (kind, error, named) => {
  expect(await bodyOf(on, `/${kind}/16`)).toBe("done");
  expect(await bodyOf(on, `/${kind}/17`)).toContain(error);
  await expectLogged("call_depth", named);
  expect(await bodyOf(off, `/${kind}/17`)).toBe("done");
});

test("the entrypoint Api continues its caller's chain, and needs no User-Agent", async () => {
  expect(await bodyOf(strict, "/bound/objects/15")).toBe("done");
  expect(await bodyOf(strict, "/bound/objects/16")).toContain("Subrequest depth limit exceeded");
});

test("an alarm starts a new chain, and a socket event continues the object's chain", async () => {
  expect(await bodyOf(on, "/from-alarm")).toBe("15");
  expect(await bodyOf(on, "/from-socket")).toBe("14");
});

test("the seventh connection waits until one of the first six has its headers", async () => {
  const { port, waiting } = await silentServer();
  const answer = bodyOf(on, `/connections/${port}`);
  await expectLogged("waiting_connections", /\/6$/);
  for (const count of [6, 7, 8]) {
    await expect.poll(() => waiting.length, PATIENCE).toBe(count);
    waiting.at(-1)?.flushHeaders();
  }
  for (const response of waiting) response.end();
  expect(await answer).toBe("done");
});

test("a row may have 2 MB in all its columns together", async () => {
  expect(await bodyOf(on, "/row/2000000")).toBe("done");
  expect(await bodyOf(on, "/row/2000004")).toContain("SQLITE_TOOBIG");
  await expectLogged("row_bytes", /^INSERT INTO big/);
  expect(await bodyOf(off, "/row/2000004")).toBe("done");
});

test("a Worker without a User-Agent is refused, and in strict mode a client too", async () => {
  const statuses = (path: string, headers = {}): Promise<number[]> =>
    Promise.all([on, strict, off].map(async (region) => (await call(region, path, { headers })).status));
  expect(await statuses("/anonymous")).toEqual([403, 403, 200]);
  await expectLogged("user_agent", /\/workers\/1$/);
  expect(await statuses("/workers/1", { "user-agent": "" })).toEqual([200, 403, 200]);
});

test("only in the mode network does a dead origin answer, with 521 or from the cache", async () => {
  const server = createServer(({ url, socket }, response) =>
    url === "/drop" ? socket.destroy() : response.end("alive"),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const origin = `/origin/${(server.address() as AddressInfo).port}`;
  const bodies = (path: string): Promise<unknown[]> =>
    Promise.all([network, on, strict].map((region) => bodyOf(region, origin + path)));
  const thrown = expect.stringMatching(/^Error: /);
  for (const path of ["/page", "/logo.png"]) expect(await bodies(path)).toEqual(["alive", "alive", "alive"]);
  expect(await bodies("/drop")).toEqual(["error code: 520", thrown, thrown]);
  server.close().closeAllConnections();
  expect(await bodies("/page")).toEqual(["error code: 521", thrown, thrown]);
  expect(await bodies("/logo.png")).toEqual(["alive", thrown, thrown]);
  expect((await call(network, `${origin}/page`, { method: "POST" })).status).toBe(521);
});

test("only the mode network has conditions", async () => {
  for (const region of [network, on]) await call(region, "/cdn-cgi/conditions/objects-moving", { method: "PUT" });
  expect(await bodyOf(on, "/greet")).toBe("old");
  const retried = bodyOf(network, "/greet");
  expect(await Promise.race([retried, sleep(300, "waiting")])).toBe("waiting");
  await call(network, "/cdn-cgi/conditions/objects-moving", { method: "DELETE" });
  expect(await retried).toBe("old");
});

test("in the mode network, timers that set each other stop the clock, unless they use nextTurn", async () => {
  expect(await bodyOf(network, "/timers/chained")).toBe("0");
  expect(Number(await bodyOf(network, "/timers/left"))).toBeGreaterThan(0);
});

test("the mode network refuses a fetch to an IP address", async () => {
  expect(await call(network, "/address")).toMatchObject({ status: 403, body: "error code: 1003" });
});

test("a jurisdiction gives a name another object", async () => {
  expect(await bodyOf(on, "/same-id-in-eu")).toBe("false");
});

test("the free plan allows 50 fetches, but not 51", async () => {
  await call(network, "/cdn-cgi/conditions/free-plan", { method: "PUT" });
  const answers = [await bodyOf(network, "/subrequests/50"), await bodyOf(network, "/subrequests/51")];
  await call(network, "/cdn-cgi/conditions/free-plan", { method: "DELETE" });
  expect(answers).toEqual(["done", "Error: Too many subrequests."]);
});

test("background work that does not end is cancelled, and meanwhile a heap of more than 128 MiB is noticed", async () => {
  // The heap is checked every 20 s, so the two share one wait.
  await Promise.all([call(strict, "/hold/130"), call(network, "/hold/110")]);
  const { port, waiting } = await silentServer();
  await call(on, `/background/${port}`);
  await expectLogged("wait_until_ms", /\/background\//);
  await expect.poll(() => waiting[0]?.closed, PATIENCE).toBe(true);
  for (const region of [network, strict]) await call(region, "/greet");
  const heapsOf = ({ lines }: Region): number[] =>
    lines.filter(({ limit }) => limit === "memory_bytes").map(({ bytes }) => Number(bytes) / 2 ** 20);
  await expect.poll(() => heapsOf(strict), PATIENCE).toEqual([expect.closeTo(134, -1)]);
  expect(heapsOf(network)).toEqual([]);
});

test("after a deployment an object keeps its variables until it hibernates or the delay ends", async () => {
  const deploy = async (value: string, delayMs: number): Promise<void> => {
    greeting = value;
    await on.stop();
    await on.start(delayMs);
  };
  await deploy("new", 300_000);
  expect(await bodyOf(on, "/greet")).toBe("old");
  await on.evict("greet", "hibernate");
  expect(await bodyOf(on, "/greet")).toBe("new");
  await deploy("newest", 3_000);
  await expect.poll(() => bodyOf(on, "/greet"), PATIENCE).toBe("newest");
});
