/** MPREG on a runtime that behaves as Cloudflare's network does (docs/internals/PLATFORM.md). */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { callOk } from "../../infra/base/api.ts";
import type { Condition } from "../../infra/local/platform/conditions.ts";
import { everyoneSynced } from "../hubs/answers.ts";
import { call, FEDERATION, type Planet, type Region } from "../hubs/region.ts";
import { crashAll, Service } from "../hubs/service.ts";
import { ALL_HUBS, startTwoRegions } from "../hubs/two-regions.ts";

const PATIENCE = { timeout: 90_000, interval: 250 };

let planet: Planet;
let us: Region;
let eu: Region;

beforeAll(async () => {
  const federation = `${FEDERATION}consensus: { proposal_timeout: 1 }`;
  ({ planet, us, eu } = await startTwoRegions({ platformLimits: "network", federation }));
  await everyoneSynced(us, ALL_HUBS);
});

afterAll(async () => {
  crashAll();
  await planet.stop();
});

/** Returns the function that ends the condition. */
async function begin(region: Region, condition: Condition): Promise<() => Promise<void>> {
  const send = async (method: string) => void (await call(region, `/cdn-cgi/conditions/${condition}`, { method }));
  await send("PUT");
  onTestFinished(() => send("DELETE"));
  return () => send("DELETE");
}

const asAdmin = (region: Region, method: string, path: string, body?: unknown) =>
  call(region, path, { role: "admin", method, body });

async function register(cluster: object): Promise<void> {
  const { status, body } = await asAdmin(us, "POST", "/api/clusters", cluster);
  expect(status, JSON.stringify(body)).toBe(201);
}

async function checked(id: string): Promise<unknown> {
  await asAdmin(us, "POST", `/api/clusters/${id}/check`);
  return (await asAdmin(us, "GET", `/api/clusters/${id}`)).body;
}

test("a dead origin answers 521, which gives no latency, and a write fails over", async () => {
  const [dead, alive] = await Promise.all([Service.start(), Service.start()]);
  const services = [{ name: "shop" }];
  const first = dead.registration("dead", { services }).cluster;
  const second = alive.registration("alive", { services, coordinates: { latitude: -34, longitude: 151 } }).cluster;
  await register(first);
  await register(second);
  // The clusters have different owners, and the write can fail over only to a cluster that this edge knows.
  await expect
    .poll(async () => (await call(us, "/api/route?service=shop")).body, PATIENCE)
    .toMatchObject({ chosen: { cluster_id: "dead" }, alternatives: [{ cluster_id: "alive" }] });
  const chosen = async () => (await call(us, "/proxy/shop/")).headers.get("x-mpreg-cluster");
  await expect.poll(chosen, PATIENCE).toBe("dead");
  dead.crash();
  const { status, headers } = await call(us, "/proxy/shop/", { method: "POST", body: {} });
  expect([status, headers.get("x-mpreg-cluster"), alive.served]).toEqual([200, "alive", 1]);

  await register({ ...first, cluster_id: "never-alive" });
  await expect
    .poll(() => checked("never-alive"), PATIENCE)
    .toMatchObject({ state: "critical", reason: expect.stringContaining("HTTP 521"), check_rtt_ms: null });
});

test("the zone's cache does not keep a dead origin healthy", async () => {
  const service = await Service.start();
  const health_check = { url: `${service.url}/favicon.ico`, interval_ms: 600_000, timeout_ms: 5_000 };
  await register(service.registration("static", { health_check }).cluster);
  await expect.poll(() => checked("static"), PATIENCE).toMatchObject({ check_rtt_ms: expect.any(Number) });
  service.crash();
  await expect.poll(() => checked("static"), PATIENCE).toMatchObject({ state: "critical" });
});

test("a cluster learns the client's address although Cloudflare appends its own", async () => {
  const server = createServer(({ headers }, response) => {
    response.setHeader("content-type", "application/json").end(JSON.stringify(headers));
  }).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const endpoints = [{ url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }];
  await register({ cluster_id: "echo", region: "us-east", endpoints, services: [{ name: "echo" }] });
  const headers = { "x-forwarded-for": "198.51.100.1", "x-mpreg-client-address": "198.51.100.1" };
  await expect
    .poll(async () => (await call(us, "/proxy/echo/", { headers })).body, PATIENCE)
    .toMatchObject({
      "x-forwarded-for": "198.51.100.1, 127.0.0.1, 2a06:98c0:3600::103",
      "x-mpreg-client-address": "127.0.0.1",
    });
});

test("a cluster at an IP address is checked over a socket", async () => {
  const server = createServer((_, response) => response.end()).listen(0, "127.0.0.2");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const url = `http://127.0.0.2:${(server.address() as AddressInfo).port}`;
  const health_check = { url, interval_ms: 600_000, timeout_ms: 5_000 };
  await register({
    cluster_id: "bare",
    region: "us-east",
    endpoints: [{ url }],
    services: [{ name: "bare" }],
    health_check,
  });
  await expect
    .poll(() => checked("bare"), PATIENCE)
    .toMatchObject({ state: "passing", check_rtt_ms: expect.any(Number) });
  server.close();
  await expect
    .poll(() => checked("bare"), PATIENCE)
    .toMatchObject({ state: "critical", reason: expect.stringContaining("IP address") });
});

test("the clock of a busy object moves", async () => {
  const { body } = await asAdmin(us, "GET", "/admin/diagnostics/clock");
  expect((body as { moves: number }).moves).toBeGreaterThan(10);
});

test("a challenge between two regions is named", async () => {
  await begin(eu, "bot-fight-mode");
  const { body } = await asAdmin(us, "GET", "/admin/diagnostics/upgrade?to=regional-eu");
  expect(body).toEqual({ error: expect.stringContaining("Turn off Bot Fight Mode") });
});

test("a refused fetch between two Workers of one zone is named", async () => {
  await begin(eu, "same-zone");
  const { body } = await asAdmin(us, "GET", "/admin/diagnostics/upgrade?to=regional-eu");
  expect(body).toEqual({ error: expect.stringContaining("global_fetch_strictly_public") });
});

test("the command line names a spending limit for Workers", async () => {
  await begin(eu, "workers-spending-limit");
  const asked = callOk({ url: eu.url.origin, token: null }, ({ health }) => health.$get());
  await expect(asked).rejects.toThrow("spending limit for Workers");
});

test("a write takes effect once, although a retry delivers it after the edge has turned to another hub", async () => {
  const path = "/api/state/moving";
  await expect.poll(async () => (await asAdmin(us, "GET", path)).status, PATIENCE).toBe(404);
  const end = await begin(us, "objects-moving");
  const writing = asAdmin(us, "PUT", path, "once");
  // The edge asks the second hub after 3 s. The retries then reach the first hub at 4 s, and the second at 4.5 s.
  await sleep(3_750);
  await end();
  // On a busy machine, the outcome may be reported as unknown.
  expect([201, 504]).toContain((await writing).status);
  const stored = async () => (await asAdmin(us, "GET", path)).body;
  await expect.poll(stored, PATIENCE).toMatchObject({ value: "once", version: 1 });
});

test("a key's weak ETag allows one write", async () => {
  const path = "/api/state/tagged";
  await expect.poll(async () => (await asAdmin(us, "PUT", path, 1)).status, PATIENCE).toBeLessThan(300);
  const tag = (await asAdmin(us, "GET", path)).headers.get("etag") ?? "";
  const write = async () =>
    (await call(us, path, { role: "admin", method: "PUT", body: 2, headers: { "if-match": tag } })).status;
  expect([tag.slice(0, 2), await write(), await write()]).toEqual(["W/", 200, 412]);
});

test("an increment whose answer is lost for lack of memory has an unknown outcome, and counts once", async () => {
  const path = "/api/state/hits?consistency=eventual";
  const end = await begin(us, "objects-out-of-memory");
  const { body } = await asAdmin(us, "PUT", path, { type: "counter", op: "increment" });
  await end();
  expect(body).toMatchObject({ code: "outcome_unknown" });
  await expect.poll(async () => (await asAdmin(us, "GET", path)).body, PATIENCE).toMatchObject({ value: 1 });
});

test("a spending limit for objects is named, loses no write, and needs no repair afterwards", async () => {
  const write = async (value: string) => (await asAdmin(us, "PUT", `/api/state/${value}`, value)).status;
  await expect.poll(() => write("before"), PATIENCE).toBeLessThan(300);
  const ends = await Promise.all([us, eu].map((region) => begin(region, "objects-spending-limit")));
  expect((await asAdmin(us, "GET", "/hubs/global-hub/api/status")).body).toMatchObject({
    detail: expect.stringContaining("spending limit for Durable Objects"),
  });
  expect(await write("during")).toBeGreaterThanOrEqual(500);
  // Long enough for the hubs that are in memory to attempt a write or an alarm.
  await sleep(5_000);
  for (const end of ends) await end();
  await expect.poll(() => write("after"), PATIENCE).toBeLessThan(300);
  await expect
    .poll(async () => (await asAdmin(eu, "GET", "/api/state/before")).body, PATIENCE)
    .toMatchObject({ value: "before" });
});
