import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { createServer as createTlsServer } from "node:https";
import { type AddressInfo, createServer as createTcpServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { HeaderList } from "../../../infra/base/http/header-list.ts";
import { CertificateAuthority } from "../../../test/hubs/certificates.ts";
import { Multiplexer } from "../protocol/multiplexer.ts";
import type { RequestHead, TunnelError } from "../protocol/protocol.ts";
import { type Stream, spareWindow } from "../protocol/stream.ts";
import { Application } from "./application.ts";
import { responseHead } from "./endpoint.ts";

const GET: RequestHead = { endpoint: 0, kind: "bodiless", method: "GET", host: "shop.example", path: "/", headers: [] };

async function serverWith(asked: string[], name: string): Promise<string> {
  const server = createServer(({ url }, answer) => answer.end(String(asked.push(`${name} ${url}`))));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function tunnelTo(own: string, scheme = "http", logged: string[] = []): Multiplexer {
  const application = new Application([`${scheme}://${own}`], (_, line) => void logged.push(line));
  const shared = { spare: spareWindow(), defer: setImmediate };
  const object: Multiplexer = new Multiplexer({ ...shared, send: (message) => agent.received(message) });
  const agent = new Multiplexer({
    ...shared,
    send: (message) => object.received(message),
    opened: (stream, head) => application.serve(stream, head, () => expect.unreachable()),
  });
  return object;
}

test("no part of a request makes the agent connect to another address than its endpoint", async () => {
  const asked: string[] = [];
  const own = await serverWith(asked, "own");
  const other = await serverWith(asked, "other");
  const object = tunnelTo(own);
  for (const kind of ["bodiless", "websocket"] as const) {
    const outcome = (change: Partial<RequestHead>) =>
      object
        .open({ ...GET, kind, ...change })
        .head()
        .then(
          ({ status }) => status,
          ({ fault }: TunnelError) => fault,
        );
    for (const endpoint of [1, -1, "length" as never]) expect(await outcome({ endpoint })).toBe("refused");
    for (const path of [`http://${other}/`, `@${other}/`]) expect(await outcome({ path })).toBe("refused");
    expect(await outcome({ headers: [["x-note", "a\r\nb: c"]] })).toBe("broken");
    expect([await outcome({ host: other }), await outcome({ path: `//${other}/` })]).toEqual([200, 200]);
    expect(asked.splice(0)).toEqual(["own /", `own //${other}/`]);
  }
});

test("an endpoint's certificate is checked against the service's name and authority, and a failure is logged", async () => {
  const folder = mkdtempSync(join(tmpdir(), "mpreg-tunnel-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const authority = await CertificateAuthority.create(folder);
  const server = createTlsServer(await authority.issue("shop", { hosts: ["shop.example"] }), (_, answer) =>
    answer.end(),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const logged: string[] = [];
  const object = tunnelTo(`127.0.0.1:${(server.address() as AddressInfo).port}`, "https", logged);
  const servername = "shop.example";
  const ca = readFileSync(authority.file, "utf8");
  for (const kind of ["bodiless", "websocket", "probe"] as const) {
    expect((await object.open({ ...GET, kind, servername, ca }).head()).status).toBeLessThan(300);
    for (const part of [{ servername }, { ca }])
      await expect(object.open({ ...GET, kind, ...part }).head()).rejects.toThrow("refused");
  }
  expect(logged[0]).toContain("UNABLE_TO_VERIFY_LEAF_SIGNATURE");
});

test("a visitor's repeated trailer, which Node refuses to send twice, does not end the agent", async () => {
  const server = createHttp2Server((request, answer) => {
    request.on("end", () => answer.end()).resume();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const object = tunnelTo(`127.0.0.1:${(server.address() as AddressInfo).port}`);
  const stream = object.open({ ...GET, kind: "body", method: "POST", verbatim: "http2" });
  await stream.end([
    ["proxy-authorization", "a"],
    ["proxy-authorization", "b"],
  ]);
  expect((await stream.head()).status).toBe(200);
});

/** A tunnel to an application that writes its responses itself. */
async function rawTunnel(respond: (socket: Socket, path: string) => void): Promise<Multiplexer> {
  const server = createTcpServer((socket) => {
    socket.on("error", () => undefined);
    socket.on("data", (bytes) => {
      const [, path] = /^\S+ \/(\S*) HTTP/.exec(String(bytes)) ?? [];
      if (path !== undefined) respond(socket, path);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return tunnelTo(`127.0.0.1:${(server.address() as AddressInfo).port}`);
}

/** The length of the body, for a visitor who begins to read late. */
async function lateLength(stream: Stream): Promise<number | "broken"> {
  let length = 0;
  try {
    await stream.head();
    await sleep(20);
    for await (const bytes of stream) length += bytes.length;
    return length;
  } catch {
    return "broken";
  }
}

const OK = "HTTP/1.1 200 OK\r\n";
const SIZES = [1, 33_000, 65_536, 70_000, 90_000, 150_000, 1_000_000];

test.each<[string, "end" | "write", (body: string) => string]>([
  ["a length, and then a close", "end", (body) => `connection: close\r\ncontent-length: ${body.length}\r\n\r\n${body}`],
  ["an unannounced close", "end", (body) => `content-length: ${body.length}\r\n\r\n${body}`],
  ["no length", "end", (body) => `\r\n${body}`],
  [
    "chunks",
    "write",
    (body) => `transfer-encoding: chunked\r\n\r\n${body.length.toString(16)}\r\n${body}\r\n0\r\n\r\n`,
  ],
])("a slow visitor gets the whole of a response with %s", async (_, last, framed) => {
  const object = await rawTunnel((socket, size) => socket[last](OK + framed("x".repeat(Number(size)))));
  // The second round reuses connections that were paused.
  for (let round = last === "write" ? 2 : 1; round > 0; round--)
    expect(await Promise.all(SIZES.map((size) => lateLength(object.open({ ...GET, path: `/${size}` }))))).toEqual(
      SIZES,
    );
});

test("a reset during a pause never makes a part of a body look complete", async () => {
  const sockets: Socket[] = [];
  const object = await rawTunnel((socket) => sockets.push(socket) && socket.write(`${OK}\r\n${"x".repeat(70_000)}`));
  const stream = object.open(GET);
  await stream.head();
  await sleep(20);
  await new Promise((written) => sockets[0]?.write("rest", written));
  await sleep(20);
  sockets[0]?.resetAndDestroy();
  expect(["broken", 70_004]).toContain(await lateLength(stream));
});

test("an invalid response, an invalid request or a visitor who leaves ends only that stream", async () => {
  const invalid = [
    "",
    "not HTTP\r\n\r\n",
    "HTTP/1.1 100 Continue\r\n\r\n",
    "HTTP/1.1 101 Switching\r\nconnection: upgrade\r\nupgrade: other\r\n\r\nmore",
    `${OK}large: ${"x".repeat(200_000)}\r\n\r\n`,
    `${OK}content-length: 1\r\ncontent-length: 2\r\n\r\nab`,
    `${OK}transfer-encoding: chunked\r\n\r\nzz\r\n`,
    `${OK}connection: close\r\ncontent-length: 99999\r\n\r\n${"x".repeat(70_000)}`,
  ];
  const object = await rawTunnel((socket, path) =>
    socket.end(invalid[Number(path)] ?? `${OK}\r\n${"x".repeat(70_000)}`),
  );
  const good = { ...GET, path: "/good" };
  const bystander = object.open(good);
  for (const kind of ["bodiless", "body", "websocket"] as const) {
    const open = (change: Partial<RequestHead>): Stream => {
      const stream = object.open({ ...good, kind, method: kind === "body" ? "POST" : "GET", ...change });
      if (kind === "body") stream.write(new Uint8Array(10));
      return stream;
    };
    const streams = invalid.map((_, at) => open({ path: `/${at}` }));
    if (kind !== "websocket") streams.push(open({ method: "CONNECT" }), open({ headers: [["content-length", "x"]] }));
    expect(await Promise.all(streams.map(lateLength)), kind).toEqual(streams.map(() => "broken"));
    const left = open({});
    await left.head();
    left.reset();
  }
  expect(await lateLength(bystander)).toBe(70_000);
});

test.each([
  ["http://10.0.0.5:3000/a?b", "http://alias/a?b"],
  ["HTTPS://10.0.0.5:3000", "http://alias"],
  ["//shop.example:3000/a/", "http://alias/a/"],
  ["https://shop.example/a", "https://shop.example/a"],
  ["https://login.example/?to=a", "https://login.example/?to=a"],
  ["/a", "/a"],
])("a redirect to %s leaves the agent as %s", (location, expected) => {
  const endpoint = { url: new URL("http://10.0.0.5:3000"), alias: "http://alias", report: () => undefined };
  const { headers } = responseHead(
    { status: 302, reason: "", headers: new HeaderList(["Location", location, "Connection", "close"]) },
    GET,
    endpoint,
  );
  expect(headers).toEqual([["location", expected]]);
});
