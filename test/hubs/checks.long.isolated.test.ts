/** Runs health checks on the real runtime against services that fail in different ways. */

import { mkdtemp, rm } from "node:fs/promises";
import { createServer as createHttpServer, type IncomingMessage, type RequestListener } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { brotliCompressSync, deflateSync, gzipSync } from "node:zlib";
import type { Miniflare } from "miniflare";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type Settings, settingsOf } from "../../addons/kubernetes/annotations.ts";
import type { Service } from "../../addons/kubernetes/objects.ts";
import { PodChecker } from "../../addons/kubernetes/pods.ts";
import { checkOptionsOf, type WrittenCheckOptions } from "../../hub-core/base/checks/options.ts";
import { type CheckOutcome, judge, MAX_CHECK_BYTES } from "../../hub-core/base/checks/outcome.ts";
import { check as checkAsAgent } from "../../infra/agent/check.ts";
import { bundleWorker } from "../../infra/base/runtime/bundle.ts";
import { loadPlatformSettings } from "../../infra/base/runtime/platform-settings.ts";
import { CLOSED_PORT } from "../ports.ts";
import { type Certificate, CertificateAuthority, selfSigned } from "./certificates.ts";

const TIMEOUT_MS = 3_000;
const SHORT_MS = 300;

let directory: string;
let runtime: Miniflare;
let authority: CertificateAuthority;
const servers: Server[] = [];
const sockets = new Set<Socket>();

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg-checks-"));
  authority = await CertificateAuthority.create(directory);
  const bundle = await bundleWorker(directory, join(import.meta.dirname, "check-worker.ts"));
  const platform = await loadPlatformSettings();
  // The variable must be set before the runtime's module is loaded.
  process.env.NODE_EXTRA_CA_CERTS = authority.file;
  const { convertV4MiniflareOptions, Miniflare } = await import("miniflare");
  const options = convertV4MiniflareOptions({
    modules: true,
    scriptPath: bundle.file,
    modulesRoot: directory,
    cf: false,
    compatibilityDate: platform.compatibilityDate,
    compatibilityFlags: [...platform.compatibilityFlags],
  });
  runtime = new Miniflare(options);
  await runtime.ready;
}, 60_000);

afterAll(async () => {
  await runtime?.dispose();
  for (const socket of sockets) socket.destroy();
  for (const server of servers) server.close();
  await rm(directory, { recursive: true, force: true });
});

async function portOf(server: Server): Promise<number> {
  servers.push(server);
  server.on("connection", (socket) => {
    sockets.add(socket);
    socket.on("error", () => undefined);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return (server.address() as AddressInfo).port;
}

const http = (answer: RequestListener): Promise<number> => portOf(createHttpServer(answer));
const https = (certificate: Certificate): Promise<number> =>
  portOf(createHttpsServer(certificate, (_, answer) => void answer.end("ok")));
const raw = (serve: (socket: Socket) => void): Promise<number> => portOf(createServer(serve));

async function check(url: string, timeoutMs = TIMEOUT_MS, written: WrittenCheckOptions = {}): Promise<CheckOutcome> {
  const body = JSON.stringify({ url, timeoutMs, options: checkOptionsOf(written) });
  const response = await runtime.dispatchFetch("http://check/", { method: "POST", body });
  return (await response.json()) as CheckOutcome;
}

const answered = (status: number, body?: string) => ({
  kind: "answered",
  status,
  latencyMs: expect.any(Number),
  ...(body && { body }),
});

test("a closed port is distinguished from an unknown host", async () => {
  expect(await check(`http://127.0.0.1:${CLOSED_PORT}/`)).toEqual({ kind: "refused" });
  expect(await check(`https://127.0.0.1:${CLOSED_PORT}/`)).toEqual({ kind: "refused" });
  // A label of 64 characters is invalid (RFC 1035 §2.3.4), so no DNS server is contacted.
  const nowhere = `${"a".repeat(64)}.invalid`;
  expect(await check(`http://${nowhere}/`)).toEqual({ kind: "refused", fault: "not_reachable" });
});

test("a self-signed, expired or mismatched certificate is reported as a TLS failure", async () => {
  const good = await https(await authority.issue("good"));
  expect(await check(`https://127.0.0.1:${good}/`)).toEqual(answered(200));
  const bad = [
    await selfSigned(),
    await authority.issue("expired", { days: -1 }),
    await authority.issue("other", { hosts: ["other.example"] }),
  ];
  for (const certificate of bad) {
    const port = await https(certificate);
    expect(await check(`https://127.0.0.1:${port}/`)).toEqual({ kind: "refused", fault: "tls_failed" });
  }
});

test("unexpected TLS and missing TLS are reported differently", async () => {
  const secure = await https(await selfSigned());
  expect(await check(`http://127.0.0.1:${secure}/`)).toEqual({ kind: "refused", fault: "tls_expected" });
  const plain = await http((_, answer) => void answer.end("ok"));
  expect(await check(`https://127.0.0.1:${plain}/`)).toEqual({ kind: "refused", fault: "tls_missing" });
});

test("a non-HTTP service and a connection closed without a response are each identified", async () => {
  const greets = await raw((socket) => void socket.write("220 mail.example ESMTP\r\n"));
  expect(await check(`http://127.0.0.1:${greets}/`)).toEqual({ kind: "refused", fault: "not_http" });
  const closes = await raw((socket) => void socket.once("data", () => socket.end()));
  expect(await check(`http://127.0.0.1:${closes}/`)).toEqual({ kind: "refused", fault: "no_answer" });
  const resets = await raw((socket) => void socket.once("data", () => socket.resetAndDestroy()));
  expect(await check(`http://127.0.0.1:${resets}/`)).toEqual({ kind: "refused", fault: "no_answer" });
  const silent = await raw(() => undefined);
  expect(await check(`http://127.0.0.1:${silent}/`, SHORT_MS)).toEqual({ kind: "timeout" });
});

test("a complete response has no body fault, whatever its status and length", async () => {
  const port = await http(({ url }, answer) => {
    if (url === "/large") {
      const bytes = Buffer.alloc(2 * MAX_CHECK_BYTES);
      return void answer.writeHead(200, { "content-length": bytes.length }).end(bytes);
    }
    if (url === "/moved") return void answer.writeHead(302, { location: "/elsewhere" }).end();
    return void answer.writeHead(Number(url?.slice(1))).end();
  });
  for (const status of [200, 204, 304, 404, 503]) {
    expect(await check(`http://127.0.0.1:${port}/${status}`)).toEqual(answered(status));
  }
  expect(await check(`http://127.0.0.1:${port}/moved`)).toEqual(answered(302));
  expect(await check(`http://127.0.0.1:${port}/large`)).toEqual(answered(200));
});

test("a stalled, truncated or endless body is reported as a fault", async () => {
  const port = await http(({ url }, answer) => {
    if (url === "/hangs") return void answer.write("{");
    if (url === "/breaks") return void answer.write("{", () => answer.destroy());
    const more = (error?: Error | null) => error || answer.write(Buffer.alloc(65_536), more);
    more();
  });
  expect(await check(`http://127.0.0.1:${port}/hangs`, SHORT_MS)).toEqual(answered(200, "unfinished"));
  expect(await check(`http://127.0.0.1:${port}/breaks`)).toEqual(answered(200, "broken_off"));
  expect(await check(`http://127.0.0.1:${port}/floods`)).toEqual(answered(200, "too_long"));
});

const page =
  (body: string | Buffer, headers: Record<string, string> = {}, status = 200): RequestListener =>
  (_, answer) =>
    void answer.writeHead(status, headers).end(body);
const typed = (charset: string, body: Buffer) => page(body, { "content-type": `text/plain; charset=${charset}` });
const verbatim =
  (response: string): RequestListener =>
  ({ socket }) =>
    void socket.end(response);
const TEXT = { body_contains: "grün" };
const GREEN = Buffer.from("alles grün");
const FILLER = "x".repeat(MAX_CHECK_BYTES);

/** Each case has a page, a check, and the problem that the check finds. */
const CASES: Record<string, readonly [RequestListener, WrittenCheckOptions, RegExp | null]> = {
  "a redirect": [page("", { location: "/login" }, 302), {}, null],
  "a redirect in place of 200": [page("", { location: "/login" }, 302), { status: [200] }, /302.*expected 200$/],
  "a required error status": [page("grün", {}, 401), { status: [401], ...TEXT }, null],
  "a rate limit": [page("", {}, 429), {}, null],
  "a rate limit in place of 200": [page("", {}, 429), { status: [200] }, /HTTP 429/],
  "a response to HEAD": [page("", { "content-length": "9" }), { method: "HEAD" }, null],
  "gzip without a body": [page("", { "content-encoding": "gzip" }), { method: "HEAD" }, null],
  "Brotli without a body": [page("", { "content-encoding": "br" }), { method: "HEAD" }, null],
  "an endless body": [
    (_, answer) => {
      const more = (error?: Error | null) => error || answer.write("grün".repeat(16_384), more);
      more();
    },
    TEXT,
    null,
  ],
  "another text": [page("DATABASE DOWN"), TEXT, /does not contain/],
  "no body": [page("", {}, 204), TEXT, /does not contain/],
  "a character split between chunks": [
    (_, answer) => void answer.write(GREEN.subarray(0, 9), () => setTimeout(() => answer.end(GREEN.subarray(9)), 10)),
    TEXT,
    null,
  ],
  "early hints": [
    (_, answer) => answer.writeEarlyHints({ link: "</a>; rel=preload" }, () => answer.end(GREEN)),
    TEXT,
    null,
  ],
  "a body that ends with the connection": [({ socket }) => void socket.end("HTTP/1.0 200 OK\r\n\r\ngrün"), TEXT, null],
  "lines without a carriage return": [verbatim("HTTP/1.0 200 OK\nContent-Type: text/plain\n\ngrün\n"), TEXT, null],
  "a status without a reason": [verbatim("HTTP/1.1 200\r\n\r\ngrün"), TEXT, null],
  "a control character in a header": [verbatim("HTTP/1.1 200 OK\r\nA: \x1b[0m\r\n\r\ngrün"), TEXT, null],
  "large headers": [page(GREEN, { a: "x".repeat(15_000), b: "x".repeat(15_000) }), TEXT, null],
  "one large header": [page(GREEN, { a: "x".repeat(40_000) }), TEXT, null],
  "a repeated length": [verbatim("HTTP/1.1 200 OK\r\nContent-Length: 5\r\nContent-Length: 5\r\n\r\ngrün"), TEXT, null],
  "a line after the body": [verbatim("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\ngrün\nmore\n"), TEXT, null],
  "a body after HEAD": [verbatim("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"), { method: "HEAD" }, null],
  "a body after 204": [verbatim("HTTP/1.1 204 No Content\r\n\r\nok"), {}, null],
  "chunks and a length": [
    verbatim("HTTP/1.1 200 OK\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n5\r\ngrün\r\n0\r\n\r\n"),
    TEXT,
    null,
  ],
  gzip: [page(gzipSync(GREEN), { "content-encoding": "gzip" }), TEXT, null],
  GZIP: [page(gzipSync(GREEN), { "content-encoding": "GZIP" }), TEXT, null],
  deflate: [page(deflateSync(GREEN), { "content-encoding": "deflate" }), TEXT, null],
  "an unknown compression": [page(GREEN, { "content-encoding": "lzma" }), TEXT, /cannot be decompressed/],
  "Latin-1 without its name": [page(Buffer.from("grün", "latin1")), TEXT, null],
  "UTF-16": [page(Buffer.from("\ufeffgrün", "utf16le")), TEXT, null],
  Cyrillic: [typed("windows-1251", Buffer.from([0xe4, 0xe0])), { body_contains: "да" }, null],
  "an unknown character set": [typed("utf8mb4", GREEN), TEXT, null],
  "a text before the size limit": [page(`grün${FILLER}`), TEXT, null],
  "a text beyond the size limit": [
    page(gzipSync(`${FILLER}grün`), { "content-encoding": "gzip" }),
    TEXT,
    /does not contain/,
  ],
  "an empty body that is labelled as gzip": [
    verbatim("HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: 0\r\n\r\n"),
    {},
    null,
  ],
  "a body that breaks off": [(_, answer) => void answer.write("grün", () => answer.destroy()), TEXT, /broke off/],
  "a page that needs a method and a header": [
    ({ method, headers }, answer) => void answer.end(`${method} ${headers.authorization} ${headers["cache-control"]}`),
    { method: "POST", headers: { authorization: "Bearer a" }, body_contains: "POST Bearer a no-cache" },
    null,
  ],
};

/** Returns the problems that a hub, an agent and the agent for Kubernetes find. */
async function problems(url: string, written: WrittenCheckOptions, timeoutMs = TIMEOUT_MS): Promise<unknown[]> {
  const ofHub = judge(await check(url, timeoutMs, written), { url, timeoutMs, options: checkOptionsOf(written) });
  const ofAgent = await checkAsAgent(url, { ...written, timeout_ms: timeoutMs });
  const health = JSON.stringify({ path: "/", ...written, timeout: timeoutMs / 1_000 });
  const service = {
    metadata: { name: "a", annotations: { "mpreg.dev/health": health } },
    spec: { ports: [{ port: 80 }] },
  };
  const ofPods = await new PodChecker().problemOf([url], settingsOf(service as unknown as Service) as Settings);
  const unwrapped = ofPods?.replace(/^no pod passes its check \((.*)\)$/, "$1") ?? null;
  return [ofHub.state === "critical" ? ofHub.detail : null, ofAgent.problem, unwrapped];
}

test.each(Object.entries(CASES))(
  "REG-146: hubs, agents and Kubernetes judge %s alike",
  async (_, [serve, written, problem]) => {
    const url = `http://127.0.0.1:${await http(serve)}/`;
    const found = [...(await problems(url, written)), ...(await problems(url, { ...written, host: "shop.example" }))];
    expect(found).toEqual(new Array(6).fill(problem && expect.stringMatching(problem)));
    expect(new Set(found).size).toBe(1);
  },
);

test("REG-146: hubs, agents and Kubernetes send the host, read Brotli, and time out alike", async () => {
  const echo = `http://127.0.0.1:${await http(({ headers }, answer) => void answer.end(`<${headers.host}>`))}/`;
  expect(await problems(echo, { host: "shop.example", body_contains: "<shop.example>" })).toEqual([null, null, null]);
  const brotli = `http://127.0.0.1:${await http(page(brotliCompressSync(GREEN), { "content-encoding": "br" }))}/`;
  expect(await problems(brotli, TEXT)).toEqual([null, null, null]);
  const hangs = `http://127.0.0.1:${await http((_, answer) => void answer.write("{"))}/`;
  const unfinished = `the answer of ${hangs} did not end within ${SHORT_MS} ms`;
  expect(await problems(hangs, { host: "shop.example" }, SHORT_MS)).toEqual([unfinished, unfinished, unfinished]);
});

test("a check with a host uses TLS, and its failures are diagnosed like any other", async () => {
  const withHost = (url: string, timeoutMs = TIMEOUT_MS) => check(url, timeoutMs, { host: "shop.example" });
  const secure = createHttpsServer(await authority.issue("good"), ({ headers }, answer) => {
    answer.writeHead(headers.host === "shop.example" ? 204 : 404).end();
  });
  expect(await withHost(`https://127.0.0.1:${await portOf(secure)}/`)).toEqual(answered(204));
  const untrusted = await https(await selfSigned());
  expect(await withHost(`https://127.0.0.1:${untrusted}/`)).toEqual({ kind: "refused", fault: "tls_failed" });
  const greets = await raw((socket) => void socket.write("220 mail.example ESMTP\r\n"));
  expect(await withHost(`http://127.0.0.1:${greets}/`)).toEqual({ kind: "refused", fault: "not_http" });
  expect(await withHost(`http://127.0.0.1:${await raw(() => undefined)}/`, SHORT_MS)).toEqual({ kind: "timeout" });
  expect(await withHost(`http://127.0.0.1:${CLOSED_PORT}/`)).toEqual({ kind: "refused" });
});

/** A CDN that has a 200 for the health page, and passes other requests to the origin. */
function cdn(isHit: (request: IncomingMessage) => boolean, origin: number, marks: object): RequestListener {
  return (request, answer) => {
    if (isHit(request)) answer.writeHead(200, { ...marks }).end();
    else answer.writeHead(origin).end();
  };
}
const HIT = { "cf-cache-status": "HIT", age: "120" };
const byUrl = ({ url }: IncomingMessage): boolean => url === "/";
const byPath = ({ method }: IncomingMessage): boolean => method === "GET";

test.each<[string, RequestListener, RegExp | null, string]>([
  ["a dead copy", cdn(byUrl, 521, HIT), /HTTP 521/, "critical"],
  ["a sick copy", cdn(byUrl, 500, { age: "1" }), /HTTP 500/, "critical"],
  ["a working copy", cdn(byUrl, 200, HIT), null, "passing"],
  ["a dead copy, whatever the query", cdn(byPath, 502, { "x-cache": "Hit from cloudfront" }), /HTTP 502/, "critical"],
  ["a working copy, whatever the query", cdn(byPath, 405, HIT), null, "warning"],
  ["a working copy, for one second", cdn(byPath, 502, { ...HIT, age: "1" }), null, "passing"],
  ["a working copy that refuses another query", cdn((it) => byUrl(it) && byPath(it), 403, HIT), null, "warning"],
  ["any copy, whatever the method", cdn(() => true, 200, HIT), /gets past a cache/, "critical"],
])("REG-146: a cached 200 in front of %s", async (_, answer, problem, state) => {
  const url = `http://127.0.0.1:${await http(answer)}/`;
  const expected = problem && expect.stringMatching(problem);
  expect(await problems(url, {})).toEqual([expected, expected, expected]);
  expect(judge(await check(url), { url, timeoutMs: 60_000 }).state).toBe(state);
});

test("a check sends one request unless a cache has answered it", async () => {
  const asked: unknown[] = [];
  const port = await http(({ url }, answer) => {
    asked.push(url);
    answer.writeHead(200, url === "/up?deep=1" ? HIT : { age: "0", "cf-cache-status": "DYNAMIC" }).end();
  });
  await check(`http://127.0.0.1:${port}/up`);
  await check(`http://127.0.0.1:${port}/up?deep=1`);
  expect(asked).toEqual(["/up", "/up?deep=1", expect.stringMatching(/^\/up\?deep=1&mpreg-check=[\w-]+$/)]);
});
