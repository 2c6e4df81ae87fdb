import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo, Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { tunnelUrl } from "../../hub-core/base/network/endpoint-address.ts";
import { parseClusterFile } from "../../hub-core/services/files/cluster-file.ts";
import { CertificateAuthority, selfSigned } from "../../test/hubs/certificates.ts";
import { CLOSED_PORT } from "../../test/ports.ts";
import { awaitedOf, hasChanged, loadIn, type Probe, probeService, reportOf } from "./probe.ts";
import { ServiceChecks } from "./service-checks.ts";

const directory = mkdtempSync(join(tmpdir(), "mpreg-probe-"));
const servers: Server[] = [];

afterAll(() => {
  for (const server of servers) server.close();
  rmSync(directory, { recursive: true, force: true });
});

async function portOf(server: Server): Promise<number> {
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return (server.address() as AddressInfo).port;
}

const serve = (answer: RequestListener): Promise<number> => portOf(createServer(answer));

async function probe(health: string) {
  const service = { name: "shop", capacity: 10, check: { url: health }, load: health };
  const { healthy, reason, load } = await probeService(service);
  return { healthy, reason, load };
}

test("the agent describes failures like the hubs do, with more detail for certificates", async () => {
  const authority = await CertificateAuthority.create(directory);
  const certificates = {
    "is not issued by a known authority": await selfSigned(),
    "has expired": await authority.issue("expired", { days: -1 }),
  };
  for (const [fault, certificate] of Object.entries(certificates)) {
    const url = `https://127.0.0.1:${await portOf(createSecureServer(certificate))}/`;
    expect(await probe(url)).toMatchObject({ healthy: false, reason: `the certificate of ${url} ${fault}` });
  }
  const url = `http://127.0.0.1:${CLOSED_PORT}/`;
  const reason = `cannot connect to ${url}: does anything listen there?`;
  expect(await probe(url)).toMatchObject({ healthy: false, reason });
});

test("a service is healthy once its answer has ended; the answer may name its load", async () => {
  const port = await serve(({ url }, answer) => {
    if (url === "/breaks") answer.write("{", () => answer.destroy());
    else if (url === "/ill") answer.writeHead(503).end('{"in_flight":5}');
    else answer.end('{"in_flight":5}');
  });
  const base = `http://127.0.0.1:${port}`;
  expect(await probe(`${base}/`)).toEqual({ healthy: true, reason: null, load: 0.5 });
  expect(await probe(`${base}/ill`)).toEqual({ healthy: false, reason: `HTTP 503 from ${base}/ill`, load: 0.5 });
  const reason = `the answer of ${base}/breaks broke off`;
  expect(await probe(`${base}/breaks`)).toEqual({ healthy: false, reason, load: null });
});

const behindTunnel = (...tunnel: string[]) => ({
  tunnel,
  registration: { endpoints: tunnel.map((_, i) => ({ url: tunnelUrl(i) })) },
});

test("each endpoint is checked, and the heartbeat names the failing ones without their private addresses", async () => {
  const statuses = [500, 200];
  const ports = await Promise.all(
    [0, 1].map((i) => serve((_, response) => void response.writeHead(statuses[i] as number).end())),
  );
  const file = behindTunnel(...ports.map((port) => `http://127.0.0.1:${port}`));
  const service = { name: "shop", capacity: null, check: { url: `${file.tunnel[0]}/health` }, load: null };
  const report = async () => reportOf([await probeService(service, file)]);
  const first = await report();
  expect(first).toEqual({ services: { shop: { healthy: true } }, failing_endpoints: [tunnelUrl(0)] });
  statuses.reverse();
  expect(hasChanged(await report(), first)).toBe(true);
  statuses.fill(500);
  expect(await report()).toEqual({ services: { shop: { healthy: false } } });
});

test("behind a tunnel, a service without a health URL is healthy while one endpoint accepts connections", async () => {
  const service = { name: "shop", capacity: null, check: null, load: null };
  const open = await serve(() => expect.unreachable());
  const closed = `http://127.0.0.1:${CLOSED_PORT}`;
  expect(await probeService(service, behindTunnel(closed, `http://127.0.0.1:${open}`))).toMatchObject({
    healthy: true,
    failing: [{ url: tunnelUrl(0) }],
  });
  const secure = `https://127.0.0.1:${open}`;
  expect(await probeService(service, behindTunnel(closed, secure))).toMatchObject({
    healthy: false,
    reason: `cannot connect to ${closed}: does anything listen there?; ${secure} does not speak TLS: should it begin with http://?`,
  });
  expect(await probeService(service)).toMatchObject({ healthy: true, isChecked: false });
});

/** Returns a function that runs the checks of a service without `health`. */
function uncheckedAt(...ports: number[]): () => Promise<Probe | undefined> {
  const cluster = { id: "a", endpoints: ports.map((port) => `http://127.0.0.1:${port}`) };
  const file = parseClusterFile(JSON.stringify({ cluster, services: [{ name: "shop" }] }), {});
  if (!file.ok) throw new Error("the cluster file is invalid");
  const checks = new ServiceChecks(file.value);
  return async () => {
    const [probe] = await checks.read("complete");
    checks.reset();
    return probe;
  };
}

test("a service without a health URL is unhealthy while its endpoints have stopped listening", async () => {
  const server = createServer();
  const port = await portOf(server);
  const alone = uncheckedAt(port);
  const besideUnreached = uncheckedAt(port, CLOSED_PORT);
  const accepted: unknown[] = [];
  server.on("connection", (socket) => socket.on("close", () => accepted.push(socket)));
  for (const read of [alone, besideUnreached]) expect(await read()).toMatchObject({ healthy: true });
  await expect.poll(() => accepted).toHaveLength(2);
  await once(server.close(), "close");
  const url = `http://127.0.0.1:${port}`;
  await expect.poll(alone).toMatchObject({ healthy: false, reason: `${url} no longer accepts connections` });
  await expect.poll(besideUnreached).toMatchObject({ healthy: true, failing: [{ url }] });
  server.listen(port, "127.0.0.1");
  await expect.poll(alone).toMatchObject({ healthy: true });
});

test("a drain does not wait for the unknown requests of services that have all failed", () => {
  const failed = { healthy: false, inFlight: null } as Probe;
  expect(awaitedOf([failed])).toBe(0);
  expect(awaitedOf([failed, { ...failed, healthy: true }])).toBeNull();
  expect(awaitedOf([{ ...failed, inFlight: 2 }])).toBe(2);
});

const reportFor = (...pages: object[]) =>
  reportOf(
    pages.map((page, i) => ({
      ...{ name: `s${i}`, isChecked: true, healthy: true, reason: null, failing: [] },
      ...loadIn(JSON.stringify(page), 10),
    })),
  );

test("a queue is reported with its length, and only an explicit load reaches 1", () => {
  const queue = reportFor({ in_flight: 30 });
  expect(queue).toEqual({ load: 0.99, in_flight: 30, services: { s0: { healthy: true, load: 0.99 } } });
  expect(reportFor({ load: 2, in_flight: 30 }).load).toBe(1);
  expect([30, 40].map((in_flight) => hasChanged(reportFor({ in_flight }), queue))).toEqual([false, true]);
  expect(hasChanged(reportFor({ load: 0.5, in_flight: 3 }), reportFor({ load: 0.5, in_flight: 4 }))).toBe(false);
  const idle = reportFor({ load: 0, in_flight: 0 });
  const busy = reportFor({ load: 0, in_flight: 1 });
  expect([hasChanged(busy, idle), hasChanged(idle, busy)]).toEqual([true, false]);
});

test("the queue of one service does not raise the load of the others", () => {
  expect(reportFor({ in_flight: 30 }, { in_flight: 2 }).load).toBe(0.2);
  expect(reportFor({ in_flight: 30 }, {}).load).toBe(0);
  expect(reportFor({ in_flight: 30 }, { load: 0.7 }, {}).load).toBe(0.7);
  expect(reportFor({}, {}).load).toBeUndefined();
});
