/** A cluster of the service under test: it stores writes, streams, waits and ticks, and can die and return at the same address. */
import { createHash } from "node:crypto";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { pipeline } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { Ledger } from "./ledger.ts";

export const TICK_MS = 100;
const POLL_MS = 20_000;
const WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
const CHUNK = Buffer.alloc(65_536, "0123456789abcdef");

export class Cluster {
  readonly id: string;
  readonly #ledger: Ledger;
  #server: Server | null = null;
  #port = 0;
  /** Requests that clients wait for. */
  open = 0;

  constructor(id: string, ledger: Ledger) {
    this.id = id;
    this.#ledger = ledger;
  }

  get url(): string {
    return `http://127.0.0.1:${this.#port}`;
  }

  async start(): Promise<void> {
    const server = createServer((request, answer) => {
      this.open += 1;
      answer.once("close", () => {
        this.open -= 1;
      });
      void this.#answer(request, answer).catch(() => answer.destroy());
    });
    server.on("upgrade", (request, socket) => tickOn(request, socket as Socket));
    await new Promise<void>((resolve, reject) => {
      server.once("error", reject);
      server.listen(this.#port, "127.0.0.1", resolve);
    });
    this.#port = (server.address() as AddressInfo).port;
    this.#server = server;
  }

  /** Simulates killing the cluster's process. */
  die(): void {
    this.#server?.close();
    this.#server?.closeAllConnections();
    this.#server = null;
  }

  async #answer(request: IncomingMessage, answer: ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(request.url ?? "/", this.url);
    const [, kind = "", name = ""] = pathname.split("/");
    switch (kind) {
      case "write":
        return this.#write(request, answer, name, Number(searchParams.get("work_ms")));
      case "upload":
        return void answer.end(await digestOf(request));
      case "bytes":
        return sendBytes(request, answer, Number(name));
      case "poll":
        await sleep(POLL_MS, undefined, { ref: false });
        return void answer.end();
      case "events":
        return tickEvents(answer);
      default:
        answer.end(this.id);
    }
  }

  async #write(request: IncomingMessage, answer: ServerResponse, id: string, workMs: number): Promise<void> {
    await digestOf(request);
    await sleep(workMs);
    // A service that looks whether its caller is still there before it acts: after that, only the proxy can be at fault.
    if (answer.destroyed) return;
    this.#ledger.applied(id);
    answer.end(id);
  }
}

async function digestOf(request: IncomingMessage): Promise<string> {
  const hash = createHash("sha256");
  for await (const chunk of request) hash.update(chunk as Buffer);
  return hash.digest("hex");
}

async function sendBytes(request: IncomingMessage, answer: ServerResponse, size: number): Promise<void> {
  const [, from = "0", to = String(size - 1)] = /^bytes=(\d+)-(\d+)$/.exec(request.headers.range ?? "") ?? [];
  const first = Number(from);
  const last = Number(to);
  const headers = { "content-length": last - first + 1, "accept-ranges": "bytes" };
  if (request.headers.range) answer.writeHead(206, { ...headers, "content-range": `bytes ${first}-${last}/${size}` });
  else answer.writeHead(200, headers);
  if (request.method === "HEAD") return void answer.end();
  await pipeline(bytes(first, last), answer);
}

function* bytes(first: number, last: number): Generator<Buffer> {
  for (let at = first; at <= last;) {
    const offset = at % CHUNK.length;
    const part = CHUNK.subarray(offset, Math.min(CHUNK.length, offset + last - at + 1));
    at += part.length;
    yield part;
  }
}

function tickEvents(answer: ServerResponse): void {
  answer.writeHead(200, { "content-type": "text/event-stream" });
  let count = 0;
  const clock = setInterval(() => answer.write(`data: ${count++}\n\n`), TICK_MS);
  answer.once("close", () => clearInterval(clock));
}

/** Text frames of one byte each (RFC 6455 §5.2), until the client leaves. */
function tickOn(request: IncomingMessage, socket: Socket): void {
  const accept = createHash("sha1").update(`${request.headers["sec-websocket-key"]}${WEBSOCKET_GUID}`).digest("base64");
  socket.write(
    `HTTP/1.1 101 Switching Protocols\r\nupgrade: websocket\r\nconnection: upgrade\r\nsec-websocket-accept: ${accept}\r\n\r\n`,
  );
  const clock = setInterval(() => socket.write(Buffer.from([0x81, 1, 0x2e])), TICK_MS);
  socket.on("error", () => socket.destroy());
  // The only thing that the client ever sends is its closing frame.
  socket.once("data", () => socket.end());
  socket.once("close", () => clearInterval(clock));
}
