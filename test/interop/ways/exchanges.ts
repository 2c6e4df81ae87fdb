/** Generates exchanges, plays both of their ends, and records what each end has seen. */
import { createCipheriv, createHash } from "node:crypto";
import { once } from "node:events";
import { Agent, createServer, type IncomingMessage, request, type ServerResponse } from "node:http";
import type { Duplex, Readable, Writable } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import * as fc from "fast-check";
import WebSocket, { WebSocketServer } from "ws";

/** The sizes of buffers, windows and length fields on the way. */
const BOUNDARIES = [1, 126, 4_096, 8_192, 16_384, 65_536, 131_072, 262_144, 1_048_576];
const NOISE = createCipheriv("aes-128-ctr", Buffer.alloc(16), Buffer.alloc(16)).update(Buffer.alloc(1_100_000));

const oneOf = fc.constantFrom;
const record = <T>(fields: { [K in keyof T]: fc.Arbitrary<T[K]> }) => fc.record(fields, { noNullPrototype: true });
const size = fc.tuple(oneOf(...BOUNDARIES), oneOf(-1, 0, 1, 4_465)).map(([boundary, more]) => boundary + more);
const rarely = oneOf(false, false, false, true);
const flow = record({ size, pieces: oneOf(1, 2, 7), slowWriter: rarely, slowReader: rarely });
const value = oneOf("a", "b, c", '"q=1"; x', Buffer.from("Zoë 東京").toString("latin1"), "x".repeat(2_000));
const lines = fc.array(
  fc.tuple(oneOf("X-Test-One", "x-test-one", "X-TEST_two", "WWW-Authenticate", "Set-Cookie"), value),
  { maxLength: 4 },
);

const plain = record({
  kind: oneOf("plain"),
  method: oneOf(
    "GET",
    "GET",
    "HEAD",
    "POST",
    "POST",
    "PUT",
    "PATCH",
    "DELETE",
    "OPTIONS",
    "PROPFIND",
    "REPORT",
    "MKCALENDAR",
  ),
  path: oneOf("/", "//a//b/", "/a%2Fb%20c?d=%26&e=+", "/a/../b/./c", "/%e9;v=1?q='a'", "/a?", `/${"p".repeat(4_000)}`),
  upload: record({ flow, lines, framing: oneOf("length", "length", "continue", "chunks", "trailers") }),
  keepsAlive: fc.boolean(),
  interim: oneOf(null, null, 100, 103),
  status: oneOf(200, 200, 200, 201, 204, 206, 304, 401, 404, 500),
  isCompressed: rarely,
  download: record({
    flow,
    lines,
    framing: oneOf("length", "length and close", "close", "chunks", "trailers", "cut length", "cut chunks"),
  }),
});
const messages = fc.array(record({ size, binary: fc.boolean(), isSplit: rarely, pings: rarely }), { maxLength: 5 });
const webSocket = record({
  kind: oneOf("websocket"),
  protocol: oneOf(null, "v2"),
  isCompressed: rarely,
  visitor: record({ messages, slowReader: rarely }),
  application: record({ messages, slowReader: rarely }),
  closer: oneOf("visitor", "application"),
  code: oneOf(1000, 1001, 4321, undefined),
});
/** As with `docker exec`, one side ends its direction, and the other one answers after that. */
const upgrade = record({
  kind: oneOf("upgrade"),
  first: oneOf("visitor", "application"),
  visitor: flow,
  application: flow,
});

type Of<A> = A extends fc.Arbitrary<infer T> ? T : never;
export type Exchange = Of<typeof plain | typeof webSocket | typeof upgrade>;
type Side = "visitor" | "application";

export function generate(seed: number, count: number): Promise<Exchange[]> {
  return fc.sample<Exchange>(fc.oneof(plain, plain, plain, plain, plain, webSocket, webSocket, upgrade), {
    seed,
    numRuns: count,
    plugins: [fc.unbiased()],
  });
}

export interface Seen {
  method?: string | undefined;
  path?: string | undefined;
  status?: number | undefined;
  reason?: string | undefined;
  interims?: number[];
  lines?: [string, string][];
  length?: string | undefined;
  body?: string;
  trailers?: string[];
  /** The events of a WebSocket, in order. */
  events?: string[];
}
export type Outcome = Record<Side, Seen>;

const digestOf = (bytes: Buffer): string => `${bytes.length} bytes ${createHash("md5").update(bytes).digest("hex")}`;

async function write(to: Writable, bytes: Buffer, { pieces, slowWriter }: Of<typeof flow>): Promise<void> {
  const step = Math.ceil(bytes.length / pieces);
  for (let at = 0; at < bytes.length; at += step) {
    to.write(bytes.subarray(at, at + step));
    if (slowWriter) await sleep(5);
  }
}

async function read(from: Readable, { slowReader }: Of<typeof flow>): Promise<string> {
  const parts: Buffer[] = [];
  try {
    for await (const part of from.iterator({ destroyOnReturn: false }))
      if (parts.push(part) <= 3 && slowReader) await sleep(30);
    return digestOf(Buffer.concat(parts));
  } catch {
    return "broken";
  }
}

async function seenIn(
  message: IncomingMessage,
  { flow, framing }: Of<typeof plain>["upload" | "download"],
): Promise<Seen> {
  const { rawHeaders: raw, headers } = message;
  const isGenerated = /^(x-test|www-authenticate|set-cookie|content-encoding)/i;
  return {
    lines: raw.flatMap((name, at) =>
      at % 2 === 0 && isGenerated.test(name) ? [[name, `${raw[at + 1]}`] as [string, string]] : [],
    ),
    // A proxy may add a length, but must not lose one.
    length: /length|continue/.test(framing) ? headers["content-length"] : undefined,
    body: await read(message, flow),
    trailers: message.rawTrailers,
  };
}

async function converse(socket: WebSocket, exchange: Of<typeof webSocket>, side: Side): Promise<Seen> {
  const events = [`protocol ${socket.protocol}`];
  const { code, closer, [side]: own } = exchange;
  socket.on("ping", (bytes) => events.push(`ping ${bytes}`));
  socket.on("message", (bytes: Buffer, binary) => {
    events.push(`${binary ? "binary" : "text"} ${digestOf(bytes)}`);
    if (closer === side && bytes.equals(Buffer.from("last"))) socket.close(code, code ? "done" : undefined);
  });
  if (own.slowReader) socket.pause();
  setTimeout(() => socket.resume(), 60);
  for (const { size, binary, isSplit, pings } of own.messages) {
    const bytes = binary ? NOISE.subarray(0, size) : Buffer.from("é".repeat(size >> 1));
    if (isSplit) socket.send(bytes.subarray(0, 1), { binary, fin: false });
    socket.send(bytes.subarray(isSplit ? 1 : 0), { binary });
    if (pings) socket.ping(size);
  }
  socket.send("last");
  events.push(`close ${await once(socket, "close")}`);
  return { events };
}

async function takeTurns(socket: Duplex, rest: Buffer, exchange: Of<typeof upgrade>, side: Side): Promise<Seen> {
  const own = exchange[side];
  socket.allowHalfOpen = true;
  socket.on("error", () => undefined).unshift(rest);
  const body = read(socket, own);
  if (exchange.first !== side) await body;
  await write(socket, NOISE.subarray(0, own.size), own);
  socket.end();
  return { body: await body };
}

interface Play {
  readonly exchange: Exchange;
  /** A response is cut only after the visitor has its head, because a proxy would otherwise answer 502. */
  readonly headSeen: PromiseWithResolvers<void>;
  readonly arrivals: Promise<Seen>[];
}

export class Player {
  readonly #plays: Play[] = [];
  readonly #agent = new Agent({ keepAlive: true, timeout: 1_000 });
  readonly server = createServer({ keepAliveTimeout: 0 }, (asked, answer) => {
    const play = this.#plays[Number(asked.headers["x-play"])];
    if (play?.exchange.kind !== "plain") return void answer.writeHead(426).end();
    play.arrivals.push(respond(asked, answer, play.exchange, play.headSeen.promise));
  }).on("upgrade", (asked, socket, rest) => {
    const { exchange, arrivals } = this.#plays[Number(asked.headers["x-play"])] as Play;
    if (exchange.kind === "websocket") {
      const options = {
        noServer: true,
        perMessageDeflate: exchange.isCompressed,
        handleProtocols: () => exchange.protocol ?? false,
      };
      new WebSocketServer(options).handleUpgrade(asked, socket, rest, (client) =>
        arrivals.push(converse(client, exchange, "application")),
      );
    } else if (exchange.kind === "upgrade") {
      socket.write("HTTP/1.1 101 Upgraded\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n");
      arrivals.push(takeTurns(socket, rest, exchange, "application"));
    }
  });

  async play(exchange: Exchange, site: URL): Promise<Outcome> {
    const play: Play = { exchange, headSeen: Promise.withResolvers(), arrivals: [] };
    const headers = { host: site.host, "x-play": String(this.#plays.push(play) - 1) };
    const visitor = await this.#visit(play, `http://127.0.0.1:${site.port}`, headers);
    if (play.arrivals.length > 1) throw new Error("the request has arrived twice");
    return { visitor, application: (await play.arrivals[0]) ?? {} };
  }

  #visit({ exchange, headSeen }: Play, url: string, headers: Record<string, string>): Promise<Seen> {
    return new Promise((resolve, reject) => {
      if (exchange.kind === "websocket") {
        // Like most clients, this one accepts that the server chooses none of the offered subprotocols.
        const options = {
          headers: { ...headers, "sec-websocket-protocol": "v1,v2" },
          perMessageDeflate: exchange.isCompressed,
        };
        const socket = new WebSocket(url, exchange.protocol ? ["v1", "v2"] : [], options);
        socket.on("error", reject).on("open", () => resolve(converse(socket, exchange, "visitor")));
      } else if (exchange.kind === "upgrade") {
        request(url, { agent: false, headers: { ...headers, connection: "Upgrade", upgrade: "tcp" } })
          .on("upgrade", (_, socket, rest) => resolve(takeTurns(socket, rest, exchange, "visitor")))
          .on("response", (answer) => resolve({ status: answer.resume().statusCode }))
          .on("error", reject)
          .end();
      } else resolve(ask(url, headers, exchange, exchange.keepsAlive && this.#agent, headSeen.resolve));
    });
  }
}

async function ask(
  url: string,
  given: Record<string, string>,
  exchange: Of<typeof plain>,
  agent: Agent | false,
  headSeen: () => void,
): Promise<Seen> {
  const { method, path, upload, download } = exchange;
  const bytes = ["GET", "HEAD"].includes(method) ? null : NOISE.subarray(0, upload.flow.size);
  const headers = [...Object.entries(given), ...upload.lines, ["accept-encoding", "gzip"]].flat();
  if (bytes && /chunks|trailers/.test(upload.framing)) headers.push("transfer-encoding", "chunked");
  else if (bytes) headers.push("content-length", String(bytes.length));
  if (bytes && upload.framing === "continue") headers.push("expect", "100-continue");
  if (bytes && exchange.isCompressed) headers.push("Content-Encoding", "gzip");
  const interims: number[] = [];
  const sent = request(url, { method, path, headers, agent }).on("error", () => undefined);
  // `100 Continue` concerns only one connection.
  sent.on("information", ({ statusCode }) => statusCode === 100 || interims.push(statusCode));
  if (upload.framing === "trailers") sent.addTrailers({ "X-Sum": "up" });
  void write(sent, bytes ?? Buffer.alloc(0), upload.flow).then(() => sent.end());
  const [answer] = (await once(sent, "response")) as [IncomingMessage];
  headSeen();
  return { interims, status: answer.statusCode, reason: answer.statusMessage, ...(await seenIn(answer, download)) };
}

async function respond(
  asked: IncomingMessage,
  answer: ServerResponse,
  exchange: Of<typeof plain>,
  headSeen: Promise<void>,
): Promise<Seen> {
  const { status, interim, isCompressed, upload, download } = exchange;
  const seen = { method: asked.method, path: asked.url, ...(await seenIn(asked, upload)) };
  // While the previous response still holds the connection, Node would queue an interim response behind the final head.
  if (!answer.socket) await once(answer, "socket");
  if (interim === 100) answer.writeContinue();
  if (interim === 103) answer.writeEarlyHints({ link: "</a.css>; rel=preload" });
  const framing = [204, 304].includes(status) ? "none" : asked.method === "HEAD" ? "length" : download.framing;
  const isCut = framing.startsWith("cut");
  const content = NOISE.subarray(0, download.flow.size + Number(isCut));
  const bytes = isCompressed ? gzipSync(content, { level: 0 }) : content;
  const headers: string[] = download.lines.flat();
  if (isCompressed) headers.push("Content-Encoding", "gzip");
  if (framing.includes("length")) headers.push("Content-Length", String(bytes.length + Number(isCut)));
  if (framing.includes("close")) headers.push("Connection", "close");
  if (framing === "close") answer.useChunkedEncodingByDefault = false;
  answer.writeHead(status, "As Planned", headers);
  await write(answer, bytes, download.flow);
  if (framing === "trailers") answer.addTrailers({ "X-Sum": "down" });
  if (isCut) await headSeen.then(() => answer.destroy());
  else answer.end();
  return seen;
}
