/** An application that exercises a tunnel, and a network between an agent and its gateway that can fail. */
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type RequestOptions, request, type ServerResponse } from "node:http";
import { connect, createServer as createTcpServer, type Socket } from "node:net";
import { pipeline } from "node:stream/promises";
import { gzipSync } from "node:zlib";
import { WebSocketServer } from "ws";
import type { TunnelAccess } from "../../addons/tunnels/protocol/protocol.ts";
import { listen } from "./site-lab.ts";

export const CHUNK = Buffer.alloc(65_536, "0123456789abcdef");

export class Application {
  url = "";
  /** Method and path of each request that has begun, of those that are open, and of uploads that were complete. */
  readonly asked: string[] = [];
  readonly open = new Set<string>();
  readonly uploaded: string[] = [];
  /** The bytes of downloads that have been written. */
  sent = 0;
  readonly sockets = new WebSocketServer({
    noServer: true,
    handleProtocols: (offered) => [...offered].at(-1) ?? false,
  });
  readonly #name: string;
  readonly #server = createServer({ keepAliveTimeout: 0 }, (asked, answer) => {
    if (asked.url === "/small") return void answer.end("ok\n");
    const line = `${asked.method} ${asked.url}`;
    this.asked.push(line);
    this.open.add(line);
    answer.once("close", () => this.open.delete(line));
    this.#answer(asked, answer).catch(() => answer.destroy());
  });

  constructor(name: string) {
    this.#name = name;
    this.#server.on("upgrade", (asked, socket, head) => {
      if (asked.url === "/forbidden") return void socket.end("HTTP/1.1 403 No\r\ncontent-length: 7\r\n\r\nsign in");
      this.sockets.handleUpgrade(asked, socket, head, (client) => {
        client.on("error", () => undefined).send(String(asked.headers.host));
        client.on("message", (data, binary) =>
          String(data) === "close" ? client.close(4001, "as asked") : client.send(data, { binary }),
        );
      });
    });
  }

  async start(): Promise<this> {
    this.url = await listen(this.#server);
    return this;
  }

  stop(): void {
    this.#server.close().closeAllConnections();
  }

  async #answer(asked: IncomingMessage, answer: ServerResponse): Promise<void> {
    const [, kind, argument = ""] = (asked.url ?? "").split(/[/?]/);
    if (kind === "early") return void answer.writeHead(413).end("too large");
    const hash = createHash("sha256");
    for await (const chunk of asked) hash.update(chunk as Buffer);
    this.uploaded.push(`${asked.method} ${asked.url}`);
    if (kind === "bytes") return pipeline(this.#chunks(Number(argument)), answer);
    if (kind === "hang") return;
    if (kind === "crash") return void answer.destroy();
    if (kind === "events")
      return void answer.writeHead(200, { "content-type": "text/event-stream" }).write("data: 1\n\n");
    if (kind === "half") {
      answer.writeHead(200, argument === "counted" ? { "content-length": 2 * CHUNK.length } : {});
      return void answer.write(CHUNK, () => setTimeout(() => answer.destroy(), 100));
    }
    if (kind === "gzip") return void answer.writeHead(200, { "content-encoding": "gzip" }).end(gzipSync(CHUNK));
    if (kind === "redirect") return void answer.writeHead(302, { location: `${this.url}/there?a=1` }).end();
    if (kind === "empty") return void answer.writeHead(Number(argument), { "x-mpreg-tunnel-fault": "closed" }).end();
    const echo = { copy: this.#name, path: asked.url, headers: asked.headers, body: hash.digest("hex") };
    const body = Buffer.from(JSON.stringify(echo));
    const own = {
      "set-cookie": ["a=1", "b=2"],
      "x-name": asked.headers["x-name"] ?? "",
    };
    answer.writeHead(200, own).end(body);
  }

  *#chunks(count: number): Generator<Buffer> {
    for (let i = 0; i < count; i++) {
      this.sent += CHUNK.length;
      yield CHUNK;
    }
  }
}

/** Resolves with the response's head. `fetch` could neither set `Host` nor leave the body as it is. */
export async function ask(url: string, options: RequestOptions, body?: Buffer | string): Promise<IncomingMessage> {
  const sent = request(url, { agent: false, ...options, headers: { "user-agent": "a browser", ...options.headers } });
  const [answer] = (await once(sent.end(body), "response")) as [IncomingMessage];
  sent.on("error", () => undefined);
  return answer;
}

/** An edge that names a relay in place of its gateway. */
export class FaultyNetwork {
  /** The address to give to an agent. */
  edge = "";
  /** The agent's end of each open connection. */
  readonly connections = new Set<Socket>();
  /** `silent` drops all bytes and closes nothing. */
  state: "working" | "refusing" | "silent" = "working";
  #gateway = new URL("http://127.0.0.1");
  readonly #relay = createTcpServer((near) => {
    if (this.state === "refusing") return void near.destroy();
    const far = connect(Number(this.#gateway.port), this.#gateway.hostname);
    this.connections.add(near.once("close", () => this.connections.delete(near)));
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      from.setNoDelay().on("error", () => undefined);
      from.on("data", (bytes) => this.state === "silent" || to.write(bytes));
      from.on("close", () => this.state === "silent" || to.destroy());
    }
  });
  readonly #edge = createServer();

  async start(realEdge: string): Promise<this> {
    const relay = await listen(this.#relay);
    this.#edge.on("request", async ({ url, headers }: IncomingMessage, answer: ServerResponse) => {
      const real = await fetch(realEdge + url, { headers: { authorization: headers.authorization ?? "" } }).catch(
        String,
      );
      if (typeof real === "string") return void answer.destroy();
      answer.writeHead(real.status, { "content-type": real.headers.get("content-type") ?? "" });
      if (!real.ok) return void answer.end(await real.text());
      const access = (await real.json()) as TunnelAccess;
      this.#gateway = new URL(access.gateway);
      answer.end(JSON.stringify({ ...access, gateway: relay, edges: [] }));
    });
    this.edge = await listen(this.#edge);
    return this;
  }

  stop(): void {
    this.#edge.close().closeAllConnections();
    this.#relay.close();
    for (const socket of this.connections) socket.destroy();
  }
}
