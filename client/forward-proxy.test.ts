/** The names under `.test` resolve nowhere, so a request that arrives has used the proxy. */

import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { text } from "node:stream/consumers";
import { setDefaultCACertificates } from "node:tls";
import { promisify } from "node:util";
import { afterAll, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { Application } from "../addons/tunnels/agent/application.ts";
import { Connection } from "../addons/tunnels/agent/connection.ts";
import { check } from "../infra/agent/check.ts";
import { HubSocket } from "../infra/agent/hub-socket.ts";
import { requestTo } from "../infra/agent/outgoing-request.ts";
import { routeTo } from "../infra/agent/routing/proxy.ts";
import { call, type Target } from "../infra/base/api.ts";
import { HeaderList } from "../infra/base/http/header-list.ts";
import { listen } from "../infra/base/runtime/listen.ts";
import { CertificateAuthority } from "../test/hubs/certificates.ts";
import { CLOSED_PORT } from "../test/ports.ts";
import { reasonOf } from "./errors.ts";
import { proxyFor, proxyPageHint } from "./forward-proxy.ts";
import { openSocket } from "./node-socket.ts";
import { wasNotSent } from "./retry.ts";
import { fetchAsMpreg } from "./user-agent.ts";

const directory = mkdtempSync(join(tmpdir(), "mpreg-proxy-"));
const sockets: Socket[] = [];
const servers: Server[] = [];
let asked: string[];
let proxy: string;
let secureProxy: string;

async function started(server: Server): Promise<number> {
  servers.push(server.on("connection", (socket) => sockets.push(socket.on("error", () => null))));
  return listen(server, 0);
}

function origin(server: Server): Server {
  return server
    .on("request", ({ url, headers }, response) => response.end(`${url} ${headers["proxy-authorization"]}`))
    .on("upgrade", ({ headers }, socket) => {
      const accept = createHash("sha1").update(`${headers["sec-websocket-key"]}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`);
      const lines = `connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-accept: ${accept.digest("base64")}`;
      socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines}\r\n\r\n`);
    });
}

function forwardProxy(server: Server, ports: { plain: number; secure: number }): Server {
  const statusFor = ({ method, url, headers }: IncomingMessage): number => {
    asked.push(`${method} ${url}`);
    if (headers["proxy-authorization"] !== `Basic ${Buffer.from("a\\b:p@ß%").toString("base64")}`) return 407;
    if (url?.includes("stopped")) return 503;
    return url?.includes("blocked") ? 403 : 200;
  };
  return server
    .on("request", (request: IncomingMessage, response: ServerResponse) =>
      response.writeHead(statusFor(request)).end("<html>"),
    )
    .on("connect", (request, socket) => {
      const status = statusFor(request);
      socket.write(`HTTP/1.1 ${status} Done\r\n\r\n`);
      const port = request.url?.endsWith(":443") ? ports.secure : ports.plain;
      if (status === 200) pipeline(socket, connect(port, "127.0.0.1"), socket, () => null);
    });
}

beforeAll(async () => {
  const authority = await CertificateAuthority.create(directory);
  const certificate = await authority.issue("edge", { hosts: ["edge.test", "second.test", "127.0.0.1"] });
  setDefaultCACertificates([readFileSync(authority.file, "utf8")]);
  const ports = {
    plain: await started(origin(createServer())),
    secure: await started(origin(createTlsServer(certificate))),
  };
  proxy = `127.0.0.1:${await started(forwardProxy(createServer(), ports))}`;
  secureProxy = `127.0.0.1:${await started(forwardProxy(createTlsServer(certificate), ports))}`;
});

const USER = "a%5Cb:p%40ß%";
function use(url: string): void {
  for (const name of ["http_proxy", "https_proxy"]) vi.stubEnv(name, url);
}

beforeEach(() => {
  asked = [];
  vi.stubEnv("no_proxy", "none.test");
  use(`${USER}@${proxy}`);
});

afterAll(() => {
  vi.unstubAllEnvs();
  for (const socket of sockets) socket.destroy();
  for (const server of servers) server.close();
  rmSync(directory, { recursive: true });
});

test.each([
  ["", "https://edge.test", true],
  ["", "https://localhost:8080", false],
  ["", "https://shop.localhost", false],
  ["", "https://127.0.0.2", false],
  ["", "https://[::1]", false],
  ["*", "https://10.0.0.1", false],
  ["a.test, Corp.Test", "https://edge.corp.test.", false],
  [".corp.test", "https://corp.test", false],
  ["a.test;*.corp.test", "wss://edge.corp.test", false],
  ["corp.test", "https://notcorp.test", true],
  ["edge.test:443", "https://edge.test", false],
  ["edge.test:8443", "https://edge.test", true],
  ["10.0.0.0/8", "https://10.1.2.3", false],
  ["10.0.0.0/8 2.3 11.0.0.0/99", "https://11.1.2.3", true],
  ["fd00::/8", "https://[fd00::1]", false],
  ["[FD00:0::1]:443", "https://[fd00::1]", false],
  ["", "http://edge.test", false],
])("with HTTPS_PROXY and NO_PROXY=%s, %s uses the proxy: %s", (NO_PROXY, url, isProxied) => {
  expect(proxyFor(url, { HTTPS_PROXY: " proxy:3128 ", NO_PROXY })?.href).toBe(
    isProxied ? "http://proxy:3128/" : undefined,
  );
});

test("HTTPS goes through CONNECT on one connection, and the server does not see the proxy's password", async () => {
  for (const path of ["/a", "/b"]) {
    expect(await (await fetchAsMpreg(`https://edge.test${path}`)).text()).toBe(`${path} undefined`);
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect(asked).toEqual(["CONNECT edge.test:443"]);
});

test("the proxy itself may speak TLS", async () => {
  use(`https://${USER}@${secureProxy}`);
  expect(await (await fetchAsMpreg("https://second.test/a")).text()).toBe("/a undefined");
});

test("plain HTTP goes to the proxy with its whole URL", async () => {
  await fetchAsMpreg("http://edge.test/a?b");
  await once(requestTo("http://edge.test/c?d", {}).end(), "response");
  expect(asked).toEqual(["GET http://edge.test/a?b", "GET http://edge.test/c?d"]);
});

test("the WebSockets of the agent and of the client use the proxy", async () => {
  expect(await HubSocket.open("https://second.test:443/api/agent", null)).not.toBeNull();
  expect(await openSocket("http://edge.test/api/session", undefined)).not.toBeNull();
  expect(asked).toContain("CONNECT edge.test:80");
});

test("a program that loads undici 8 before its first request, as Miniflare does, still reaches the proxy", async () => {
  const program = `await import("miniflare");
    const { viaProxy } = await import("./forward-proxy.ts");
    await fetch("http://edge.test/a", viaProxy("http://edge.test"));
    const socket = new WebSocket("ws://edge.test", viaProxy("http://edge.test"));
    socket.onopen = socket.onerror = ({ type }) => process.stdout.write(type, () => process.exit());`;
  const options = { cwd: import.meta.dirname };
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], options);
  expect(stdout).toBe("open");
  expect(asked).toEqual(["GET http://edge.test/a", "CONNECT edge.test:80"]);
});

test("Node's own timeouts end a call of the API, but no request to a service", async () => {
  const program = `const { Agent, setGlobalDispatcher } = await import("undici");
    const { fetchAsMpreg } = await import("./user-agent.ts");
    setGlobalDispatcher(new Agent({ headersTimeout: 1 }));
    let waiting;
    const server = (await import("node:http")).createServer(({ url }, response) => url === "/api" || (waiting = response));
    await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
    const ask = (path) => fetchAsMpreg("http://127.0.0.1:" + server.address().port + path).then((it) => it.status, (error) => error.cause.code);
    const proxied = ask("/proxy/shop/");
    const refusals = [await ask("/api"), await ask("/api")];
    waiting.end();
    process.stdout.write(refusals[0] + " " + await proxied, () => process.exit());`;
  const options = { cwd: import.meta.dirname, env: { ...process.env, no_proxy: "*" } };
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], options);
  expect(stdout).toBe("UND_ERR_HEADERS_TIMEOUT 200");
});

test("a tunnel uses the proxy", async () => {
  const access = { gateway: "http://gateway.test", grant: "a", ping_ms: 60_000, edges: [], ask_again_ms: 60_000 };
  const connection = new Connection(() => ({ access, token: null, object: 0 }), new Application([], () => undefined));
  expect([await connection.opened, asked]).toEqual([true, ["CONNECT gateway.test:80"]]);
  connection.close("the test has ended");
});

test("the agent reaches other clusters through the proxy, and runs health checks without it", async () => {
  const [response] = await once(requestTo("https://edge.test/a", {}).end(), "response");
  expect(await text(response)).toBe("/a undefined");
  for (const address of ["https://second.test", "http://second.test"]) {
    const { sender, host, path } = routeTo(address, { prefix: "", rest: "b", search: "" });
    const { answer } = sender.send({ method: "GET", path, headers: new HeaderList(["Host", host]), body: null });
    expect((await answer).status).toBe(200);
  }
  // A label of 64 characters is invalid, so no DNS server is asked.
  expect((await check(`http://${"a".repeat(64)}.test/`)).problem).not.toBeNull();
  expect(asked).toEqual(["CONNECT edge.test:443", "CONNECT second.test:443", "GET http://second.test/b"]);
});

test.each([
  ["PROXY", "https://new.test", /needs credentials/],
  ["PROXY", "http://new.test", /needs credentials/],
  ["me:secret@PROXY", "https://new.test", /refuses the user name or password/],
  [`${USER}@PROXY`, "https://blocked.test", /answers 403 for blocked.test:443. Ask for that host and port/],
  [`${USER}@PROXY`, "https://stopped.test", /answers 503 for stopped.test:443. Check that the server runs/],
  ["https://me:secret@PROXY", "https://new.test", /does not speak TLS. Begin its URL with http:/],
  ["socks5://me:secret@PROXY", "https://new.test", /HTTPS_PROXY names a SOCKS proxy/],
  ["http://me:1/secret@PROXY", "https://new.test", /HTTPS_PROXY is not a URL/],
])("with the proxy %s, the error for %s names the cause and no password", async (written, url, cause) => {
  use(written.replace("PROXY", proxy));
  const error = await fetchAsMpreg(url).catch((thrown: unknown) => thrown);
  expect(reasonOf(error)).toMatch(cause);
  expect(reasonOf(error)).not.toContain("secret");
  expect(wasNotSent(error)).toBe(true);
});

test("a command names the proxy for an error page, unless TLS shows that the server sent it", async () => {
  const target = { url: "http://blocked.test" } as Target;
  await expect(call(target, ({ api }) => api.topology.$get())).rejects.toThrow(
    `The page may come from the forward proxy ${proxy}. Ask for`,
  );
  expect(proxyPageHint("https://edge.test", 403)).toBeNull();
  expect(proxyPageHint("http://none.test", 403)).toBeNull();
  expect(proxyPageHint("http://edge.test", 200)).toBeNull();
});

test("a proxy that is down is named, and the server's certificate is still verified", async () => {
  expect(await fetchAsMpreg("https://other.test").catch(reasonOf)).toBe("ERR_TLS_CERT_ALTNAME_INVALID");
  const address = `127.0.0.1:${CLOSED_PORT}`;
  use(address);
  expect(await fetchAsMpreg("https://down.test").catch(reasonOf)).toBe(
    `cannot connect to the forward proxy ${address}: ECONNREFUSED`,
  );
});
