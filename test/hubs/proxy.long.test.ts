/** Tests the proxy on the real runtime: streaming, upgrades, exact forwarding and failover. */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer, get, type RequestListener, type Server } from "node:http";
import { type AddressInfo, connect, createServer as createTcpServer, type Server as TcpServer } from "node:net";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { gunzipSync, gzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { until } from "../planet/local-planet.ts";
import { call, FEDERATION, Planet, type Region, SOON } from "./region.ts";

let planet: Planet;
let us: Region;
const servers = new Map<string, Server>();
const rawServers: TcpServer[] = [];

beforeAll(async () => {
  planet = await Planet.start(["us-east"], { federation: `${FEDERATION}proxy: { hedge_after: 1 }\n` });
  us = planet.region("us-east");
  await call(us, "/health");
}, 60_000);

afterAll(async () => {
  for (const id of servers.keys()) crash(id);
  for (const server of rawServers) server.close();
  await planet?.stop();
});

function crash(id: string): void {
  servers.get(id)?.close();
  servers.get(id)?.closeAllConnections();
}

async function cluster(id: string, service: string, latitude: number, answer: RequestListener): Promise<Server> {
  const server = createServer(answer);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  servers.set(id, server);
  await register(id, service, latitude, server);
  return server;
}

async function register(id: string, service: string, latitude: number, server: TcpServer): Promise<void> {
  const body = {
    cluster_id: id,
    coordinates: { latitude, longitude: -77 },
    endpoints: [{ url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }],
    services: [{ name: service }],
  };
  await until(`${id} is taken`, SOON, async () => {
    const { status } = await call(us, "/api/clusters", { method: "POST", role: "operator", body });
    return status < 300;
  });
}

/** Unlike `fetch`, this does not decompress the body. */
async function download(path: string, headers: Record<string, string>) {
  const [response] = await once(get(new URL(path, us.url).href, { headers }), "response");
  return { status: response.statusCode, coding: response.headers["content-encoding"], bytes: await buffer(response) };
}

test("events are streamed to the client without buffering", async () => {
  let goOn = (): void => undefined;
  await cluster("talker", "news", 39, (_, response) => {
    response.writeHead(200, { "content-type": "text/event-stream" }).write("data: one\n\n");
    goOn = () => response.end("data: two\n\n");
  });
  const answer = await fetch(new URL("/proxy/news/stream", us.url));
  const reader = (answer.body as ReadableStream<Uint8Array>).getReader();
  expect(new TextDecoder().decode((await reader.read()).value)).toBe("data: one\n\n");
  goOn();
  expect(new TextDecoder().decode((await reader.read()).value)).toBe("data: two\n\n");
  expect((await reader.read()).done).toBe(true);
});

test("what a cluster compressed arrives compressed, and whole", async () => {
  const page = "a page of many words ".repeat(500);
  await cluster("packer", "pages", 39, (_, response) => {
    response.writeHead(200, { "content-type": "text/html", "content-encoding": "gzip" }).end(gzipSync(page));
  });
  const { coding, bytes } = await download("/proxy/pages/", { "accept-encoding": "gzip" });
  expect(coding).toBe("gzip");
  expect(gunzipSync(bytes).toString()).toBe(page);
});

describe("a range of a file that its cluster can compress", () => {
  const plain = Buffer.from("a line of a log\n".repeat(500));
  const packed = gzipSync(plain);
  const range = { range: "bytes=10-" };

  beforeAll(async () => {
    await cluster("archive", "logs", 39, ({ url, headers }, response) => {
      // Cloudflare asks a cluster without TLS for gzip, whatever the proxy has sent. It decodes only a whole file.
      const isForced = url === "/only-packed" || (url === "/without-tls" && headers.range);
      const isPacked = isForced || headers["accept-encoding"]?.includes("gzip");
      const whole = isPacked ? packed : plain;
      if (isPacked) response.setHeader("content-encoding", "gzip");
      if (url !== "/only-packed") response.setHeader("vary", "Origin, Accept-Encoding");
      if (!headers.range) return void response.end(whole);
      const first = Number(/\d+/.exec(headers.range));
      response.writeHead(206, { "content-range": `bytes ${first}-${whole.length - 1}/${whole.length}` });
      response.end(whole.subarray(first));
    });
  });

  describe.each([{}, { "accept-encoding": "identity" }, { "accept-encoding": "gzip;q=0" }])("with %j", (accepted) => {
    test("is not compressed", async () => {
      const got = await download("/proxy/logs/with-tls", { ...range, ...accepted });
      expect(got).toEqual({ status: 206, coding: undefined, bytes: plain.subarray(10) });
    });

    test("becomes the whole file if the cluster has been asked for gzip anyway", async () => {
      const got = await download("/proxy/logs/without-tls", { ...range, ...accepted });
      expect(got).toEqual({ status: 200, coding: undefined, bytes: plain });
    });
  });

  test("stays compressed for a client that accepts gzip", async () => {
    const got = await download("/proxy/logs/without-tls", { ...range, "accept-encoding": "gzip" });
    expect(got).toEqual({ status: 206, coding: "gzip", bytes: packed.subarray(10) });
  });

  test("stays a range if the file exists only in gzip", async () => {
    // Miniflare, unlike Cloudflare, decodes a range for this client, so the range has to cover the whole file.
    const got = await download("/proxy/logs/only-packed", { range: "bytes=0-", "accept-encoding": "identity" });
    expect(got.status).toBe(206);
  });
});

test("a large upload arrives whole, and its cluster may take a while to answer", async () => {
  await cluster("keeper", "files", 39, (request, response) => {
    let bytes = 0;
    request.on("data", (part: Buffer) => (bytes += part.length));
    request.on("end", () => setTimeout(() => response.end(String(bytes)), 600));
  });
  const answer = await fetch(new URL("/proxy/files/", us.url), { method: "POST", body: Buffer.alloc(300_000) });
  expect([answer.status, await answer.text()]).toEqual([200, "300000"]);
});

test("a WebSocket is carried to the cluster and back", async () => {
  const server = await cluster("socket", "chat", 39, (_, response) => response.end());
  server.on("upgrade", (request, socket) => {
    const key = `${request.headers["sec-websocket-key"]}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
    const accept = createHash("sha1").update(key).digest("base64");
    socket.write(
      `HTTP/1.1 101 Switching Protocols\r\nupgrade: websocket\r\nconnection: upgrade\r\nsec-websocket-accept: ${accept}\r\n\r\n`,
    );
    // One short text frame (RFC 6455 §5.2), unmasked as servers send them.
    const text = Buffer.from(`at ${request.url}`);
    socket.write(Buffer.concat([Buffer.from([0x81, text.length]), text]));
    socket.on("error", () => socket.destroy());
  });
  const socket = new WebSocket(`ws://${us.url.host}/proxy/chat/room?id=7`);
  const heard = await new Promise((resolve, reject) => {
    socket.addEventListener("message", ({ data }) => resolve(data));
    socket.addEventListener("error", () => reject(new Error("no socket")));
  });
  expect(heard).toBe("at /room?id=7");
  socket.close();
});

/** Sends the raw text and nothing after it. */
function write(text: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ port: Number(us.url.port), host: us.url.hostname, allowHalfOpen: true });
    socket.on("error", reject).end(text.replaceAll("\n", "\r\n"));
    socket.once("data", (answer) => {
      resolve(answer.toString().split("\r\n", 1)[0] ?? "");
      socket.destroy();
    });
  });
}

test("an aborted or invalid client request does not eject a cluster", async () => {
  const says =
    (text: string): RequestListener =>
    (request, response) => {
      request.on("error", () => response.destroy()).on("end", () => response.end(text));
      request.resume();
    };
  await cluster("close-by", "bank", 39, says("ok"));
  await cluster("far-away", "bank", 10, says("ok"));
  const head = "/proxy/bank/ HTTP/1.1\nHost: edge.example\nConnection: close\n";
  for (let i = 0; i < 4; i++) {
    expect(await write(`GET ${head}Content-Length: 3\n\nabc`)).toContain("400");
    expect(await write(`POST ${head}Transfer-Encoding: chunked\n\n5\nabc`)).toContain("400");
    expect(await write(`POST ${head}Content-Length: 5\n\nabc`)).toContain("400");
  }
  expect(await write(`GET ${head}Content-Length: 0\n\n`)).toContain("200");
  expect((await call(us, "/proxy/bank/")).headers.get("x-mpreg-cluster")).toBe("close-by");
});

test("a client disconnect cancels the upstream request, without a retry or an ejection", async () => {
  const ended: string[] = [];
  let arrived = 0;
  const says =
    (id: string): RequestListener =>
    ({ method, url }, response) => {
      if (url !== "/wait") return void response.end(id);
      arrived += 1;
      response.once("close", () => ended.push(`${id} ${method}`));
    };
  await cluster("polled", "polls", 39, says("polled"));
  await cluster("not-polled", "polls", 10, says("not-polled"));
  const abandoned = ["GET", "GET", "GET", "PUT", "POST", "DELETE"];
  for (const [i, method] of abandoned.entries()) {
    const socket = connect({ port: Number(us.url.port), host: us.url.hostname });
    socket.write(`${method} /proxy/polls/wait HTTP/1.1\r\nHost: edge.example\r\nContent-Length: 0\r\n\r\n`);
    await until(`${method} has arrived`, SOON, async () => arrived > i);
    socket.resetAndDestroy();
  }
  const expected = abandoned.map((method) => `polled ${method}`).sort();
  await until("all have ended", SOON, async () => ended.length === expected.length);
  expect(ended.sort()).toEqual(expected);
  for (let i = 0; i < 5; i++) expect((await call(us, "/proxy/polls/now")).body).toBe("polled");
});

/** Sends the given bytes as its answer, and keeps the bytes of each request. */
async function rawCluster(id: string, answer: Buffer): Promise<Buffer[]> {
  const asked: Buffer[] = [];
  const server = createTcpServer((socket) => {
    socket
      .on("error", () => socket.destroy())
      .once("data", (bytes: Buffer) => {
        asked.push(bytes);
        socket.end(answer);
      });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  rawServers.push(server);
  await register(id, id, 39, server);
  return asked;
}

/** The whole answer, with a character for each byte. */
function exchange(request: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const parts: Buffer[] = [];
    const socket = connect({ port: Number(us.url.port), host: us.url.hostname });
    socket.on("error", reject).on("data", (part: Buffer) => parts.push(part));
    socket.on("close", () => resolve(Buffer.concat(parts).toString("latin1")));
    socket.write(Buffer.from(request.replaceAll("\n", "\r\n"), "latin1"));
  });
}

test("header values arrive byte by byte, in Latin-1 and in UTF-8, both ways", async () => {
  const utf8 = Buffer.from("請求書").toString("latin1");
  const headers = ["Location: /caf\xe9?q=\xfc", "Set-Cookie: name=Jos\xe9", "X-Latin: \xa3", `X-Utf8: ${utf8}`];
  const disposition = 'Content-Disposition: attachment; filename="r\xe9sum\xe9.pdf"';
  const answer = ["HTTP/1.1 302 Found", ...headers, disposition, "Content-Length: 0", "", ""].join("\r\n");
  const asked = await rawCluster("bytes", Buffer.from(answer, "latin1"));
  const lines = `Host: edge.example\nCookie: a=\xe9\nX-Latin: \xa3\nX-Utf8: ${utf8}\nConnection: close\n\n`;
  const got = await exchange(`GET /proxy/bytes/x? HTTP/1.1\n${lines}`);
  // The proxy rewrites the path in Location, so its bytes are escaped.
  expect(got).toContain("Location: /proxy/bytes/caf%E9?q=%FC\r\n");
  for (const header of [...headers.slice(1), disposition]) expect(got).toContain(`${header}\r\n`);
  const sent = Buffer.concat(asked).toString("latin1");
  for (const part of ["GET /x? HTTP/1.1", "Cookie: a=\xe9", "X-Latin: \xa3", `X-Utf8: ${utf8}`])
    expect(sent).toContain(`${part}\r\n`);
});

test.each(["600 Odd", "101 Switching Protocols", "99 Odd"])(
  "an answer of %s is a 502 that names the cluster",
  async (status) => {
    const id = `odd-${status.slice(0, 2)}`;
    await rawCluster(id, Buffer.from(`HTTP/1.1 ${status}\r\nContent-Length: 2\r\n\r\nok`));
    const { status: got, body } = await call(us, `/proxy/${id}/`);
    expect([got, body]).toMatchObject([502, { detail: expect.stringContaining(id) }]);
  },
);

test("a read that its cluster does not answer in time is answered by another, and given up at the first", async () => {
  const givenUp = new Promise<void>((resolve) => {
    void cluster("silent", "slow", 39, (_, response) => void response.once("close", resolve));
  });
  await cluster("prompt", "slow", 20, (_, response) => void response.end("ok"));
  await until("the near one is asked first", SOON, async () => {
    const answer = await call(us, "/proxy/slow/");
    expect([answer.status, answer.headers.get("x-mpreg-cluster")]).toEqual([200, "prompt"]);
    return answer.headers.get("x-mpreg-attempts") === "2";
  });
  await givenUp;
});

test("clients that read do not notice that a cluster crashes under them", async () => {
  const slowly: RequestListener = (_, response) => void setTimeout(() => response.end("ok"), 5);
  await cluster("near", "shop", 39, slowly);
  await cluster("far", "shop", 20, slowly);
  const served = new Map<string, number>();
  let attempts = 0;
  const ask = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      const answer = await fetch(new URL("/proxy/shop/item", us.url));
      expect([answer.status, await answer.text()]).toEqual([200, "ok"]);
      const by = answer.headers.get("x-mpreg-cluster") ?? "";
      served.set(by, (served.get(by) ?? 0) + 1);
      attempts += Number(answer.headers.get("x-mpreg-attempts"));
    }
  };
  const clients = Array.from({ length: 8 }, () => ask(40));
  await until("the near one serves", SOON, async () => (served.get("near") ?? 0) > 40);
  crash("near");
  await Promise.all(clients);
  expect(served.get("far")).toBeGreaterThan(0);
  // Extra attempts come from requests in flight at the crash and from later probes of the cluster.
  expect(attempts).toBeLessThan(320 + 40);
}, 30_000);

test.each(["GET", "POST"])(
  "the proxy fails over past six dead clusters when the first request is a %s",
  async (first) => {
    const sum: RequestListener = async (request, response) => {
      let bytes = 0;
      for await (const part of request) bytes += (part as Buffer).length;
      response.end(String(bytes));
    };
    const service = `ledger-${first.toLowerCase()}`;
    const near = Array.from({ length: 6 }, (_, i) => `${service}-${i}`);
    for (const id of near) await cluster(id, service, 39, sum);
    await cluster(`${service}-far`, service, -30, sum);
    await until("all are known", SOON, async () => {
      const { body } = await call(us, `/api/route?service=${service}&limit=10`);
      return (body as { alternatives: unknown[] }).alternatives.length === near.length;
    });
    const ask = async (method: string, body?: string): Promise<string> => {
      const answer = await fetch(new URL(`/proxy/${service}/`, us.url), { method, ...(body && { body }) });
      return `${answer.status} ${answer.headers.get("x-mpreg-cluster")} ${await answer.text()}`;
    };
    expect(await ask("GET")).toMatch(/^200 ledger-\w+-\d 0$/);
    for (const id of near) crash(id);
    // A cluster that answered within the last second is trusted, and a failed write to it is not retried.
    if (first === "POST") await sleep(1_000);
    const answers = [await ask(first)];
    for (let i = 0; i < 10; i++)
      answers.push(...(await Promise.all([ask("GET"), ask("POST", "abc"), ask("PUT", "x".repeat(200_000))])));
    const far = (bytes: number): string => `200 ${service}-far ${bytes}`;
    expect(new Set(answers)).toEqual(new Set([far(0), far(3), far(200_000)]));
  },
  30_000,
);

test.each(["known", "unknown"])(
  "an upload of %s length is not retried once part of its body was sent",
  async (length) => {
    const asked: string[] = [];
    const says =
      (id: string, status: number): RequestListener =>
      (request, response) => {
        asked.push(id);
        request.resume().on("end", () => response.writeHead(status).end());
      };
    const service = `uploads-${length}`;
    // Cloudflare uses 521 for a request that never reached the origin.
    await cluster(`${service}-near`, service, 39, says("near", 521));
    await cluster(`${service}-far`, service, -30, says("far", 200));
    await until("both are known", SOON, async () => {
      const { body } = await call(us, `/api/route?service=${service}`);
      return (body as { alternatives: unknown[] }).alternatives.length === 1;
    });
    const whole = new Blob(["x".repeat(200_000)]);
    const init = length === "known" ? { body: whole } : { body: whole.stream(), duplex: "half" };
    const answer = await fetch(new URL(`/proxy/${service}/`, us.url), { method: "PUT", ...init } as RequestInit);
    expect([answer.status, ...asked]).toEqual([521, "near"]);
  },
);

test("LAT-11: the proxy times handshakes with the clusters that it uses, and routes at its place name them", async () => {
  let requests = 0;
  let probes = 0;
  let service = "";
  let startedAt = -Infinity;
  const startService = async (): Promise<void> => {
    [service, startedAt] = [`probed-${requests}`, Date.now()];
    for (const id of [`${service}-a`, `${service}-b`]) {
      const server = await cluster(id, service, 39, (_, response) => void response.end(String(++requests)));
      server.on("connection", (socket) => socket.on("close", () => (probes += Number(socket.bytesRead === 0))));
    }
  };
  const kinds = async (position: string): Promise<unknown[]> => {
    const answer = await fetch(new URL(`/api/route?service=${service}&explain=1&${position}`, us.url));
    const { explain } = (await answer.json()) as { explain: { candidates: { evidence?: { kind: string } }[] } };
    return explain.candidates.map(({ evidence }) => evidence?.kind);
  };
  // Miniflare makes `request.cf` from this header.
  const headers = { "mf-cf-blob": JSON.stringify({ colo: "IAD" }) };
  let sent = 0;
  await until("both clusters are measured", { ...SOON, withinMs: 120_000 }, async () => {
    // An edge on a busy machine rejects its scattered handshakes (LAT-13), and probes those paths only minutes later.
    if (Date.now() - startedAt > 10_000) await startService();
    expect((await fetch(new URL(`/proxy/${service}/`, us.url), { method: "POST", headers })).status).toBe(200);
    sent += 1;
    return (await kinds("lat=39&lon=-77")).every((kind) => kind === "connection");
  });
  await until("the probes have closed", SOON, async () => probes >= 4);
  expect(requests).toBe(sent);
  expect(await kinds("from=Chicago")).toEqual([undefined, undefined]);
}, 180_000);

test("SPILL-16: a cluster that has become slow passes its reads on, unless they ask for the nearest", async () => {
  let delayMs = 0;
  await cluster("weary", "search", 39, (_, response) => void setTimeout(() => response.end(), delayMs));
  await cluster("rested", "search", 10, (_, response) => void response.end());
  const visit = async (strategy = "best"): Promise<string> => {
    const sent = { "x-mpreg-position": "39,-77", "x-mpreg-strategy": strategy };
    // A GET would be hedged.
    const { headers } = await fetch(new URL("/proxy/search/", us.url), { method: "OPTIONS", headers: sent });
    return `${headers.get("x-mpreg-cluster")} for ${headers.get("x-mpreg-spilled-from")}`;
  };
  for (let i = 0; i < 30; i++) expect(await visit()).toBe("weary for null");
  delayMs = 1_500;
  await expect.poll(() => visit(), { timeout: 25_000 }).toBe("rested for weary");
  expect(await visit("nearest")).toBe("weary for null");
}, 60_000);
