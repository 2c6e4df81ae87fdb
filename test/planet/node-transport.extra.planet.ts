/** What a site process on Node carries beyond the site Worker. */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer as createHttpsServer } from "node:https";
import { connect, createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { TLSSocket } from "node:tls";
import { Client, credentials, Metadata, Server, ServerCredentials, type ServerDuplexStream } from "@grpc/grpc-js";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { sumOf } from "../../hub-core/services/traffic/figures.ts";
import { HeaderList } from "../../infra/base/http/header-list.ts";
import { originOf } from "../../infra/base/http/origin.ts";
import { Unsent } from "../../lib/proxy/transport.ts";
import { TestRegion } from "../../workers/site/region.test-helper.ts";
import { CertificateAuthority } from "../hubs/certificates.ts";
import { PATIENCE_MS } from "./questions.ts";
import { listen, type SiteProcess, startSite } from "./site-lab.ts";

const directory = mkdtempSync(join(tmpdir(), "mpreg-transport-"));
const authority = await CertificateAuthority.create(directory);
const keyPair = await authority.issue("origin", { hosts: ["secure.test", "untrusted.test", "grpcs.test"] });
const secure = createHttpsServer(keyPair, ({ headers, socket }, response) =>
  response.end(`${headers.host} ${(socket as TLSSocket).servername}`),
);
const raw = createServer();
const grpc = new Server();
const calls: ServerDuplexStream<Buffer, Buffer>[] = [];
const same = (bytes: Buffer): Buffer => bytes;
const region = new TestRegion();
const PATIENT = { timeout: PATIENCE_MS };
let site: SiteProcess;
let rawUrl: string;

function echo(call: ServerDuplexStream<Buffer, Buffer>): void {
  calls.push(call);
  call.on("data", (bytes) => call.write(bytes)).on("end", () => call.end(call.metadata));
}

function bind(serverCredentials: ServerCredentials): Promise<number> {
  return new Promise((resolve) => grpc.bindAsync("127.0.0.1:0", serverCredentials, (_, port) => resolve(port)));
}

beforeAll(async () => {
  grpc.register("/test/Echo", echo, same, same, "bidi");
  const tls = ServerCredentials.createSsl(null, [
    { private_key: Buffer.from(keyPair.key), cert_chain: Buffer.from(keyPair.cert) },
  ]);
  const trusting = { host_header: "site", ca: readFileSync(authority.file, "utf8") };
  const services = [
    ...["raw", "grpc", "later"].map((name) => ({ name })),
    ...["secure", "misnamed", "grpcs"].map((name) => ({ name, ...trusting })),
    { name: "untrusted", host_header: "site" },
    { name: "single", failover: "single_active" as const },
  ];
  region.apply(
    services.map(({ name }) => ({ hosts: [`${name}.test`], service: name })),
    services,
  );
  rawUrl = await listen(raw);
  region.put("raw", rawUrl, ["raw", "single"]);
  region.active = { cluster_id: "raw", epoch: 1 };
  region.leaseMs = 60_000;
  region.put("secure", (await listen(secure)).replace("http", "https"), ["secure", "misnamed", "untrusted"]);
  region.put("grpc", `http://127.0.0.1:${await bind(ServerCredentials.createInsecure())}`, ["grpc"]);
  region.put("grpcs", `https://127.0.0.1:${await bind(tls)}`, ["grpcs"]);
  site = await startSite(region, "node");
});

afterAll(async () => {
  await site.stop();
  grpc.forceShutdown();
  for (const server of [raw, secure]) server.close();
  rmSync(directory, { recursive: true });
});

class End {
  readonly socket: Socket;
  text = "";

  constructor(socket: Socket) {
    this.socket = socket.setEncoding("latin1").on("error", () => undefined);
    socket.on("data", (text) => {
      this.text += text;
    });
    onTestFinished(() => void socket.destroy());
  }

  send(text: string): this {
    this.socket.write(text, "latin1");
    return this;
  }

  gets(text: string): Promise<void> {
    return expect.poll(() => this.text, PATIENT).toContain(text);
  }

  closes(): Promise<void> {
    return expect.poll(() => this.socket.destroyed, PATIENT).toBe(true);
  }
}

function visit(request: string): End {
  return new End(connect(Number(new URL(site.url).port), "127.0.0.1")).send(request);
}

async function exchange(request: string): Promise<{ visitor: End; origin: End }> {
  const visitor = visit(request);
  const origin = new End((await once(raw, "connection"))[0]);
  await origin.gets("\r\n\r\n");
  return { visitor, origin };
}

async function upgraded(host: string): ReturnType<typeof exchange> {
  const fields = "Connection: Upgrade\r\nUpgrade: own\r\n\r\n";
  const ends = await exchange(`GET / HTTP/1.1\r\nHost: ${host}\r\n${fields}early`);
  ends.origin.send(`HTTP/1.1 101 Switching\r\n${fields}first`);
  await Promise.all([ends.visitor.gets(`${fields}first`), ends.origin.gets("early")]);
  return ends;
}

test("methods, URLs, repeated headers, interim responses and trailers pass unchanged", async () => {
  const head = `VERSION-CONTROL /a/../K\xf6ln//%2e?q='"' HTTP/1.1\r\nHost: raw.test\r\nX-a: 1\r\nx-A: \xff\r\n`;
  const body = "Transfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\nSum: 1\r\n\r\n";
  const { visitor, origin } = await exchange(head + body);
  await Promise.all([origin.gets(head), origin.gets(body)]);
  const answer =
    "HTTP/1.1 103 Early\r\nLink: </a>\r\n\r\nHTTP/1.1 401 Who\r\nWWW-Authenticate: A\r\nWWW-Authenticate: B\r\n";
  origin.send(`${answer}Connection: close\r\n${body}`);
  await Promise.all([visitor.gets(answer), visitor.gets(body)]);
});

test.each([
  [4, "Content-Length: 4"],
  [70_000, "Content-Length: 70000"],
])("Connection removes neither our headers nor the framing of %i bytes", async (length, framing) => {
  const fields = `Connection: content-length, x-forwarded-for, host\r\nContent-Length: ${length}`;
  const { origin } = await exchange(`PUT / HTTP/1.1\r\nHost: raw.test\r\n${fields}\r\n\r\n${"x".repeat(length)}`);
  for (const line of [framing, "x-forwarded-for: 127.0.0.1", "Host: raw.test"]) await origin.gets(`\r\n${line}\r\n`);
});

test.each([0, 5, 300_000])("a chunked upload of %i bytes arrives with its length", async (length) => {
  const content = "x".repeat(length);
  const chunks = `${length > 0 ? `${length.toString(16)}\r\n${content}\r\n` : ""}0\r\n\r\n`;
  const fields = "Host: raw.test\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked";
  const { origin } = await exchange(`POST / HTTP/1.1\r\n${fields}\r\n\r\n${chunks}`);
  await origin.gets(`\r\nContent-Length: ${length}\r\n\r\n${content}`);
});

test.each([530, 999])("an application's own %i reaches the visitor", async (status) => {
  const { visitor, origin } = await exchange("POST / HTTP/1.1\r\nHost: raw.test\r\nContent-Length: 1\r\n\r\nx");
  origin.send(`HTTP/1.1 ${status} Own\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`);
  await visitor.gets(`HTTP/1.1 ${status} Own`);
});

test("an upload that expects 100 Continue goes on, also if the origin sends none", async () => {
  const { visitor, origin } = await exchange(
    "PUT / HTTP/1.1\r\nHost: raw.test\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n",
  );
  await visitor.gets("HTTP/1.1 100 Continue\r\n\r\n");
  visitor.send("body");
  await origin.gets("\r\n\r\nbody");
});

test("a refusal during an upload arrives, although the origin closes its connection", async () => {
  const { visitor, origin } = await exchange("PUT / HTTP/1.1\r\nHost: raw.test\r\nContent-Length: 9000000\r\n\r\n");
  visitor.send("x".repeat(8_000_000));
  origin.send("HTTP/1.1 413 No\r\nContent-Length: 4\r\n\r\nmine").socket.destroy();
  await visitor.gets("mine");
});

test.each(["", "HTTP/1.1 200 OK\r\n\r\nbegun"])("a visitor who leaves after %j cancels the request", async (begun) => {
  const { visitor, origin } = await exchange("GET / HTTP/1.1\r\nHost: raw.test\r\n\r\n");
  origin.send(begun);
  await visitor.gets(begun.slice(-5));
  visitor.socket.end();
  await origin.closes();
});

test("a body without a length does not look complete after a reset", async () => {
  const { visitor, origin } = await exchange("GET / HTTP/1.1\r\nHost: raw.test\r\n\r\n");
  origin.send("HTTP/1.1 200 OK\r\n\r\nhalf").socket.resetAndDestroy();
  await visitor.closes();
  expect(visitor.text).toMatch(/half\r\n$/);
});

test.each(["raw.test", "single.test"])("an upgrade at %s waits for a side that does not read", async (host) => {
  const { visitor, origin } = await upgraded(host);
  const bytes = Buffer.alloc(64 * 2 ** 20);
  for (const { socket } of [visitor, origin]) socket.removeAllListeners("data").pause().write(bytes);
  await sleep(1_000);
  for (const { socket } of [visitor, origin]) expect(socket.writableLength).toBeGreaterThan(0);
  for (const { socket } of [visitor, origin])
    await expect.poll(() => socket.resume().bytesRead, PATIENT).toBeGreaterThan(bytes.length);
  visitor.socket.end();
  await origin.closes();
});

test.each([
  ["secure.test:8443", "secure.test:8443 secure.test"],
  ["misnamed.test", "HTTP/1.1 503"],
  ["untrusted.test", "HTTP/1.1 503"],
  ["secure.test\r\nHost: raw.test", "HTTP/1.1 400"],
  ["secure.test/a", "HTTP/1.1 400"],
])("the host %j in front of an origin with a private authority gives %s", async (host, expected) => {
  await visit(`GET / HTTP/1.1\r\nHost: ${host}\r\n\r\n`).gets(expected);
});

test("a request that looks like gRPC reaches an origin without HTTP/2", async () => {
  const fields = "Host: secure.test\r\nContent-Type: application/grpc\r\nContent-Length: 1";
  await visit(`POST / HTTP/1.1\r\n${fields}\r\n\r\nx`).gets("secure.test secure.test");
});

test("a private address is refused where only public ones are allowed", async () => {
  const request = { method: "GET", path: "/", headers: new HeaderList(), body: null };
  await expect(originOf({ url: rawUrl, isPublicOnly: true }).send(request).answer).rejects.toThrow(Unsent);
});

test("a new address gets the site's host with its first request, and other connections stay open", async () => {
  const { visitor, origin } = await upgraded("raw.test");
  const later = createServer((socket) => socket.once("data", (head) => socket.end(`HTTP/1.1 200 OK\r\n\r\n${head}`)));
  onTestFinished(() => void later.close());
  region.put("later", await listen(later), ["later"]);
  let first: End;
  do {
    first = visit("GET / HTTP/1.0\r\nHost: later.test\r\n\r\n");
    await first.closes();
  } while (first.text.startsWith("HTTP/1.1 503"));
  expect(first.text).toContain("Host: later.test");
  origin.send("still here");
  await visitor.gets("still here");
});

describe.each(["grpc.test", "grpcs.test"])("gRPC at %s", (host) => {
  function open(path: string, metadata = new Metadata()) {
    const options = { "grpc.default_authority": host, "grpc.enable_http_proxy": 0 };
    const client = new Client(new URL(site.url).host, credentials.createInsecure(), options);
    onTestFinished(() => client.close());
    return client.makeBidiStreamRequest(path, same, same, metadata);
  }

  test("streams both ways, and passes metadata and the status", async () => {
    const metadata = new Metadata();
    metadata.add("note-bin", Buffer.from([0, 255]));
    const call = open("/test/Echo", metadata);
    for (const size of [1, 3_000_000, 70_000]) {
      call.write(Buffer.alloc(size));
      expect((await once(call, "data"))[0]).toHaveLength(size);
    }
    const [status] = await once(call.end().resume(), "status");
    expect([status.code, status.metadata.get("note-bin")]).toEqual([0, metadata.get("note-bin")]);
  });

  test("passes an error that comes without a message", async () => {
    expect((await once(open("/test/Missing").resume(), "error"))[0]).toMatchObject({ code: 12 });
  });

  test("passes an error while the client still sends", async () => {
    const call = open("/test/Echo");
    call.write(Buffer.alloc(1));
    await once(call, "data");
    calls.at(-1)?.emit("error", { code: 9, details: "enough" });
    expect((await once(call.resume(), "error"))[0]).toMatchObject({ code: 9, details: "enough" });
  });

  test("counts a failure that follows the first message", async () => {
    const rows = () => region.traffic.all().filter(({ site }) => site === host);
    const call = open("/test/Echo").on("error", () => undefined);
    call.write(Buffer.alloc(1));
    await once(call, "data");
    calls.at(-1)?.emit("error", { code: 13 });
    await expect.poll(() => sumOf(rows()).broken, PATIENT).toBe(1);
  });

  test("passes a cancellation", async () => {
    const call = open("/test/Echo").on("error", () => undefined);
    call.write(Buffer.alloc(1));
    await once(call, "data");
    calls.at(-1)?.removeAllListeners("end");
    call.cancel();
    await expect.poll(() => calls.at(-1)?.cancelled, PATIENT).toBe(true);
  });
});
