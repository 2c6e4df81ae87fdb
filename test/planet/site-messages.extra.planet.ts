/** The requests and responses that pass through a site Worker on the real runtime, and through a site process on Node. */

import { createHash } from "node:crypto";
import { once } from "node:events";
import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type RequestListener,
  request,
  type ServerResponse,
} from "node:http";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { brotliCompressSync, deflateSync, gzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { TestRegion } from "../../workers/site/region.test-helper.ts";
import { CLOSED_PORT } from "../ports.ts";
import { listen, type SiteProcess, startSite } from "./site-lab.ts";

const MIB = 2 ** 20;
const SECRET = { "x-origin-secret": "s3cret" };
const sha = (bytes: Buffer): string => createHash("sha256").update(bytes).digest("hex");
/** Node reads and writes header values as Latin-1, so this keeps the bytes of UTF-8. */
const utf8 = (text: string): string => Buffer.from(text).toString("latin1");

let received: IncomingMessage;
let respond: RequestListener;
const digestOfBody: RequestListener = async (incoming, response) => {
  const body = await buffer(incoming).catch(() => null);
  response.end(body && sha(body));
};
const servers = ["first", "second"].map(() =>
  createServer((incoming, response) => {
    received = incoming;
    respond(incoming, response);
  }),
);
let site: SiteProcess;
/** Serves the site `node`. */
let onNode: SiteProcess;

beforeAll(async () => {
  const [first = "", other = ""] = await Promise.all(servers.map(listen));
  const region = new TestRegion();
  const names = ["plain", "sticky", "node", "based", "fallback", "down"];
  const sites = names.map((name) => ({
    hosts: [`${name}.localhost`],
    service: name,
    when_down: { page: "down.html" },
  }));
  const rules = { request_headers: SECRET, max_request_bytes: 32 * MIB };
  region.apply(
    sites,
    names.map((name) => ({
      name,
      ...rules,
      ...(name === "based" && { max_request_bytes: 99 * MIB }),
      affinity: name === "sticky" ? "cookie" : "none",
    })),
  );
  region.put("first", first, ["plain", "sticky"]);
  region.put("other", other, ["node"]);
  region.put("based", `${first}/base`, ["based"]);
  region.put("dead", `http://127.0.0.1:${CLOSED_PORT}`, ["fallback", "down"]);
  region.put("backup", first, ["fallback"], { record: { metadata: { routing: { priority: 1 } } } });
  [site, onNode] = await Promise.all([startSite(region), startSite(region, "node")]);
});

afterAll(async () => {
  await Promise.all([site?.stop(), onNode?.stop()]);
  for (const server of servers) server.close().closeAllConnections();
});

interface Asking {
  readonly path?: string;
  readonly method?: string;
  readonly headers?: IncomingHttpHeaders;
  /** A list is sent in chunks, without a length. */
  readonly body?: Buffer | readonly Buffer[];
}

function open(name: string, { headers, body, ...options }: Asking = {}) {
  const sent = request((name === "node" ? onNode : site).url, {
    ...options,
    headers: { ...headers, host: `${name}.localhost:8080` },
    agent: false,
  });
  if (Array.isArray(body)) Readable.from(body).pipe(sent);
  else sent.end(body);
  return sent;
}

async function ask(name: string, asking?: Asking) {
  const [response] = (await once(open(name, asking), "response")) as [IncomingMessage];
  return { status: response.statusCode, headers: response.headers, body: await buffer(response) };
}

/** A response is copied if it gets the affinity cookie. */
describe.each(["plain", "sticky", "node"])("the site %s", (name) => {
  test.each([
    "/a%2Fb/%41%c3%a9/;v=1?x=%20+y&&z=%2f&e=",
    "//double//slash/",
    "/api/clusters?",
    "/a:b@c/~[1],*!$'()?a[]=1&b={c}|d^`",
    "/100%?q=100%",
  ])("passes the path %s", async (path) => {
    respond = digestOfBody;
    expect((await ask(name, { path })).status).toBe(200);
    expect(received.url).toBe(path);
  });

  test("passes the visitor's headers, and says who asked for what", async () => {
    respond = digestOfBody;
    const own = { authorization: "Basic YTpi", cookie: "a=\xE9; b=2", range: "bytes=1-2", "x-name": utf8("Zoë") };
    await ask(name, { headers: { ...own, "x-forwarded-for": "198.51.100.1", "cf-connecting-ip": "198.51.100.1" } });
    expect(received.headers).toEqual({
      ...own,
      ...SECRET,
      host: `${name}.localhost:8080`,
      "x-forwarded-for": "127.0.0.1",
      "x-real-ip": "127.0.0.1",
      "cf-connecting-ip": "127.0.0.1",
      "x-forwarded-host": `${name}.localhost:8080`,
      "x-forwarded-proto": "http",
      "x-mpreg-hops": "1",
      "x-request-id": expect.any(String),
    });
  });

  test.each(["/login", "https://other.example/", utf8("/café"), "/caf\xE9"])(
    "passes a redirect to %s with its cookies and HSTS",
    async (location) => {
      const cookies = [
        "__Host-id=1; Path=/; Secure",
        "b=\xE9; Domain=localhost; Expires=Thu, 01 Jan 2037 00:00:00 GMT",
      ];
      const own = { location, "strict-transport-security": "max-age=63072000", "alt-svc": 'h3=":443"' };
      respond = (_, response) => response.writeHead(302, { ...own, "set-cookie": cookies }).end();
      const { status, headers } = await ask(name);
      const { date: _, connection: __, "transfer-encoding": ___, "set-cookie": set = [], ...rest } = headers;
      expect([status, rest, set.slice(0, 2)]).toEqual([302, own, cookies]);
      expect(set).toHaveLength(name === "sticky" ? 3 : 2);
    },
  );

  const text = "a text that compresses well ".repeat(100);
  test.each([
    ["gzip", gzipSync(text, { level: 1 })],
    ["br", brotliCompressSync(text)],
    ["deflate", deflateSync(text)],
  ])("passes a body in %s byte for byte", async (encoding, bytes) => {
    respond = (_, response) => response.setHeader("content-encoding", encoding).end(bytes);
    const { headers, body } = await ask(name, { headers: { "accept-encoding": encoding } });
    expect(received.headers["accept-encoding"]).toBe(encoding);
    expect([headers["content-encoding"], headers["content-length"], body]).toEqual([
      encoding,
      `${bytes.length}`,
      bytes,
    ]);
  });

  test.each([
    ["GET", 206, { "content-range": "bytes 1-2/9", "content-length": "2" }, "bc"],
    ["HEAD", 200, { "content-length": "12345", "content-encoding": "gzip" }, ""],
    ["GET", 304, { etag: '"1"' }, ""],
    ["DELETE", 204, {}, ""],
    ["PROPFIND", 207, {}, "<multistatus/>"],
    ["GET", 401, { "www-authenticate": 'Basic realm="git"' }, "who?"],
    ["GET", 500, {}, "own page"],
    ["GET", 503, { "retry-after": "7" }, "own page"],
  ])("passes the response to %s with status %i", async (method, status, headers, body) => {
    respond = (_, response) => response.writeHead(status, headers).end(body);
    expect(await ask(name, { method })).toMatchObject({ status, headers, body: Buffer.from(body) });
  });

  test("passes the final response after 100 and 103", async () => {
    respond = (incoming, response) => {
      response.writeEarlyHints({ link: "</a.css>; rel=preload" });
      digestOfBody(incoming, response);
    };
    const body = Buffer.from("order");
    expect(String((await ask(name, { method: "PUT", headers: { expect: "100-continue" }, body })).body)).toBe(
      sha(body),
    );
  });

  test.each([0, 10, 20 * MIB])("passes an upload of %i bytes with its length", async (length) => {
    respond = digestOfBody;
    const body = Buffer.alloc(length, "upload");
    expect(String((await ask(name, { method: "POST", body })).body)).toBe(sha(body));
    expect(received.headers["content-length"]).toBe(String(length));
  });

  test.each([0, 10, 100_000])("gives a length to a chunked upload of %i bytes", async (length) => {
    respond = digestOfBody;
    const body = Buffer.alloc(length, "upload");
    const answer = await ask(name, { method: "PUT", headers: { "transfer-encoding": "chunked" }, body: [body] });
    expect([String(answer.body), received.headers["content-length"]]).toEqual([sha(body), String(length)]);
  });

  test("passes a live upload before its end", async () => {
    const begun = Promise.withResolvers();
    respond = (incoming, response) => {
      incoming.once("readable", () => begun.resolve(null));
      digestOfBody(incoming, response);
    };
    const headers = { host: `${name}.localhost` };
    const sent = request((name === "node" ? onNode : site).url, { method: "POST", headers, agent: false });
    sent.write("first");
    await begun.promise;
    const [response] = await once(sent.end("last"), "response");
    expect(String(await buffer(response))).toBe(sha(Buffer.from("firstlast")));
  });

  test("gives a length to a large compressed upload, as git sends it", async () => {
    respond = digestOfBody;
    const body = Array.from({ length: 20 }, (_, i) => Buffer.alloc(MIB, i));
    const headers = { "content-encoding": "gzip", "content-type": "application/x-git-receive-pack-request" };
    const answer = await ask(name, { method: "POST", headers, body });
    expect(received.headers["content-length"]).toBe(String(20 * MIB));
    expect([String(answer.body), received.headers["content-encoding"]]).toEqual([sha(Buffer.concat(body)), "gzip"]);
  });

  test("passes each event at once, and ends the stream when the visitor leaves", async () => {
    const closed = Promise.withResolvers();
    respond = (_, response) => {
      response.writeHead(200, { "content-type": "text/event-stream" });
      const ticking = setInterval(() => response.write("data: tick\n\n"), 20);
      response.on("close", () => closed.resolve(clearInterval(ticking)));
    };
    const [response] = (await once(open(name), "response")) as [IncomingMessage];
    expect(String((await once(response, "data"))[0])).toContain("data: tick\n\n");
    response.destroy();
    await closed.promise;
  });

  test("passes a WebSocket with its subprotocol in both directions", async () => {
    const upgraded = Promise.race(servers.map((server) => once(server, "upgrade")));
    const offer = { "sec-websocket-key": btoa("sixteen bytes..."), "sec-websocket-protocol": "chat, other" };
    const sent = open(name, {
      headers: { ...offer, connection: "Upgrade", upgrade: "websocket", "sec-websocket-version": "13" },
    });
    const [incoming, atCluster] = await upgraded;
    const key = `${incoming.headers["sec-websocket-key"]}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
    const accept = createHash("sha1").update(key).digest("base64");
    const head = ["upgrade: websocket", "connection: upgrade", `sec-websocket-accept: ${accept}`];
    atCluster.write(`HTTP/1.1 101 OK\r\n${head.join("\r\n")}\r\nsec-websocket-protocol: chat\r\n\r\n`);
    const [{ headers }, atVisitor] = await once(sent, "upgrade");
    expect(incoming.headers).toMatchObject({ ...SECRET, "sec-websocket-protocol": "chat, other" });
    expect([headers["sec-websocket-protocol"], "set-cookie" in headers]).toEqual(["chat", name === "sticky"]);
    // Text frames of one character (RFC 6455 §5.2). A client masks its payload with the four bytes before it.
    atVisitor.write(Buffer.from([0x81, 0x81, 0, 0, 0, 0, 65]));
    const [masked] = await once(atCluster, "data");
    atCluster.write(Buffer.from([0x81, 1, (masked[6] ^ masked[2]) + 1]));
    expect((await once(atVisitor, "data"))[0]).toEqual(Buffer.from([0x81, 1, 66]));
    for (const socket of [atVisitor, atCluster]) socket.destroy();
  });
});

test.each(["/../x", "/%2e%2E/x", "/a/..\\..\\x"])(
  "the path %s does not leave the endpoint's own path",
  async (path) => {
    respond = digestOfBody;
    await ask("based", { path });
    expect(received.url).toBe("/base/x");
  },
);

test("a long poll ends at the cluster when the visitor's connection is reset", async () => {
  const arrived = Promise.withResolvers<ServerResponse>();
  respond = (_, response) => arrived.resolve(response);
  const poll = open("sticky").on("error", () => undefined);
  const closed = once(await arrived.promise, "close");
  poll.socket?.resetAndDestroy();
  await closed;
});

test.each([undefined, "", "order"])("a server gets a query's apostrophes, with the body %j", async (text) => {
  respond = digestOfBody;
  const path = "/items?$filter=name%20eq%20'a'";
  const body = Buffer.from(text ?? "");
  const answer = await ask("plain", text === undefined ? { path } : { path, method: "POST", body });
  expect([received.url, received.headers, String(answer.body)]).toMatchObject([path, SECRET, sha(body)]);
});

test("TRACE cannot read request_headers", async () => {
  expect((await ask("plain", { method: "TRACE" })).status).toBe(405);
});

test("an upload above the service's limit gets 413, with or without a length", async () => {
  respond = digestOfBody;
  const chunks = Array<Buffer>(33).fill(Buffer.alloc(MIB));
  const chunked = await ask("plain", { method: "POST", body: chunks });
  const announced = await ask("plain", { method: "POST", headers: { "content-length": `${33 * MIB}` } });
  for (const { status, headers } of [chunked, announced])
    expect([status, headers["content-type"]]).toEqual([413, "text/html; charset=utf-8"]);
});

test("an upload that a Worker cannot hold is streamed, and is no success unless the application reads it", async () => {
  const body = Array.from({ length: 34 }, (_, i) => Buffer.alloc(MIB, i));
  respond = digestOfBody;
  expect(String((await ask("based", { method: "PUT", body })).body)).toBe(sha(Buffer.concat(body)));
  respond = ({ socket }) => socket.write("HTTP/1.1 201 Created\r\nContent-Length: 0\r\n\r\n");
  const sent = open("based", { method: "PUT", body }).on("error", () => undefined);
  expect(
    await once(sent, "response").then(
      ([{ statusCode }]) => statusCode,
      () => "reset",
    ),
  ).toBeOneOf([502, "reset"]);
  sent.destroy();
});

test("a large upload goes to the next cluster if the first is dead, and gets when_down if all are", async () => {
  respond = digestOfBody;
  const body = Buffer.alloc(MIB, "upload");
  expect(String((await ask("fallback", { method: "POST", body })).body)).toBe(sha(body));
  for (const asking of [{}, { method: "POST", body }]) {
    const page = await ask("down", asking);
    expect([page.status, page.headers["retry-after"], String(page.body)]).toEqual([503, "10", "<h1>Back soon</h1>"]);
  }
});

test.each([{}, { "content-length": 8 }])(
  "a sampled body with the headers %j that breaks off does not look whole",
  async (headers) => {
    respond = (incoming, response) =>
      response.writeHead(200, headers).write("half", () => setTimeout(() => incoming.socket.destroy(), 50));
    await expect(ask("based")).rejects.toThrow();
  },
);
