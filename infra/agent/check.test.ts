import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createServer as createTlsServer, setDefaultCACertificates } from "node:tls";
import { promisify } from "node:util";
import { Server as GrpcServer, ServerCredentials } from "@grpc/grpc-js";
import { HealthImplementation } from "grpc-health-check";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { runProbe } from "../../addons/consul/agent/run-probe.ts";
import { PLAIN_GET } from "../../addons/consul/formats/index.ts";
import { CertificateAuthority, selfSigned } from "../../test/hubs/certificates.ts";
import { listen } from "../base/runtime/listen.ts";
import { check, checkConnection } from "./check.ts";

const directory = mkdtempSync(join(tmpdir(), "mpreg-check-"));
const authority = await CertificateAuthority.create(directory);
const valid = await authority.issue("valid");
setDefaultCACertificates([readFileSync(authority.file, "utf8")]);
afterAll(() => rmSync(directory, { recursive: true }));

const problemOf = async (url: string, timeoutMs = 30_000) => (await check(url, { timeout_ms: timeoutMs })).problem;

async function started(server: Server): Promise<string> {
  onTestFinished(() => void server.close());
  server.on("connection", (socket) => socket.on("error", () => undefined));
  return `127.0.0.1:${await listen(server, 0)}`;
}

async function grpcServer(health: HealthImplementation | null, credentials = ServerCredentials.createInsecure()) {
  const server = new GrpcServer();
  onTestFinished(() => server.forceShutdown());
  health?.addToServer(server);
  return `127.0.0.1:${await promisify(server.bindAsync.bind(server))("127.0.0.1:0", credentials)}`;
}

test("a TCP check passes while the port accepts connections", async () => {
  const server = createServer();
  const url = `tcp://${await started(server)}`;
  expect(await problemOf(url)).toBeNull();
  server.close();
  expect(await problemOf(url)).toContain(`cannot connect to ${url}`);
});

test("a TLS check verifies the certificate", async () => {
  const against = async (server: Server) => problemOf(`tls://${await started(server)}`);
  expect(await against(createTlsServer(valid))).toBeNull();
  expect(await against(createTlsServer(await authority.issue("old", { days: -1 })))).toContain("has expired");
  expect(await against(createTlsServer(await authority.issue("other", { hosts: ["a.test"] })))).toContain(
    "another name",
  );
  expect(await against(createTlsServer(await selfSigned()))).toContain("authority");
  expect(await against(createHttpServer())).toContain("should it begin with tcp://?");
});

test("a check of Consul's API may name the certificate's host, or skip its verification", async () => {
  const url = `tls://${await started(createTlsServer(await authority.issue("named", { hosts: ["a.test"] })))}`;
  const probe = { ...PLAIN_GET, url, intervalMs: 30_000, timeoutMs: 30_000 };
  const results = await Promise.all(
    [{}, { serverName: "a.test" }, { verifiesTls: false }].map((more) => runProbe({ ...probe, ...more })),
  );
  expect(results.map(({ status }) => status)).toEqual(["critical", "passing", "passing"]);
});

test("a gRPC check reads the status of the server, or of the service in its path", async () => {
  const long = "a".repeat(200);
  const health = new HealthImplementation({ "": "SERVING", "shop.Cart": "NOT_SERVING", [long]: "SERVING" });
  const url = `grpc://${await grpcServer(health)}`;
  expect(await problemOf(url)).toBeNull();
  expect(await problemOf(`${url}/${long}`)).toBeNull();
  expect(await problemOf(`${url}/shop.Cart`)).toContain("reports NOT_SERVING");
  expect(await problemOf(`${url}/shop.Typo`)).toContain('does not know the gRPC service "shop.Typo"');
  health.setStatus("", "UNKNOWN");
  expect(await problemOf(url)).toContain("reports UNKNOWN");
});

test("a gRPC check works over TLS", async () => {
  const pair = { private_key: Buffer.from(valid.key), cert_chain: Buffer.from(valid.cert) };
  const address = await grpcServer(
    new HealthImplementation({ "": "SERVING" }),
    ServerCredentials.createSsl(null, [pair]),
  );
  expect(await problemOf(`grpcs://${address}`)).toBeNull();
});

test("a gRPC check names a missing health service and another protocol", async () => {
  expect(await problemOf(`grpc://${await grpcServer(null)}`)).toContain("has no gRPC health service");
  expect(await problemOf(`grpc://${await started(createHttpServer())}`)).toContain("does not speak gRPC");
});

test.each(["tls", "grpc"])("a %s check of a silent server times out", async (scheme) => {
  const result = await check(`${scheme}://${await started(createServer())}`, { timeout_ms: 100 });
  expect(result).toMatchObject({ problem: expect.stringContaining("within 100 ms"), isTimeout: true });
});

test("an HTTP answer is still read after its time-out", async () => {
  const server = createHttpServer();
  const asked = once(server, "request");
  const patience = new AbortController().signal;
  const { isTimeout, late } = await check(`http://${await started(server)}`, { timeout_ms: 50, patience });
  (await asked)[1].end("at last");
  expect([isTimeout, await late]).toEqual([true, { problem: null, text: "at last" }]);
});

test("a service's authority is trusted besides the agent's own", async () => {
  const own = await selfSigned();
  const visitor = { host: null, servername: null, site: "shop.test", ca: own.cert };
  for (const certificate of [own, valid]) {
    const url = `https://${await started(createTlsServer(certificate))}`;
    expect((await checkConnection(url, visitor)).problem).toBeNull();
  }
});
