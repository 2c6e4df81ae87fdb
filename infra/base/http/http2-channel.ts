/** A client's HTTP/2 connection without TLS, as gRPC clients and proxies in front open it. */
import { createServer, type ServerHttp2Session, type ServerHttp2Stream } from "node:http2";
import type { Socket } from "node:net";
import { KEEP_ALIVE_MS, MAX_HEAD_BYTES } from "./http1-channel.ts";
import { bodyOf, CONNECTION_WINDOW, END_STREAM, fromHttp2, toHttp2, writeBody } from "./http2-streams.ts";
import { type Channel, type Handler, Incoming } from "./incoming.ts";
import { allowsBody } from "./message-reader.ts";
import { UNREAD_MS } from "./sweep.ts";

const OPTIONS = {
  maxHeaderListPairs: 1_000,
  maxSendHeaderBlockLength: MAX_HEAD_BYTES,
  /** In MB. Each stream may hold its window in both directions. */
  maxSessionMemory: 64,
  settings: { maxConcurrentStreams: 1_000 },
};

/** Caddy's Unix socket carries the calls of all visitors, so the cancellations of one must not close it. */
const SHARED_OPTIONS = { ...OPTIONS, streamResetBurst: 1_000_000, streamResetRate: 1_000_000 };

export class Http2Connection {
  #session: ServerHttp2Session | undefined;
  /** For how long the client has read nothing of each open stream. */
  readonly #unreadMs = new Map<ServerHttp2Stream, number>();
  #idleMs = 0;

  constructor(socket: Socket, address: string, handler: Handler) {
    const server = createServer(socket.remoteAddress ? OPTIONS : SHARED_OPTIONS).once("session", (session) => {
      this.#session = session;
      session.setLocalWindowSize(CONNECTION_WINDOW);
    });
    server.on("stream", (stream: ServerHttp2Stream, pseudo, flags, raw?: string[]) => {
      const { ":method": method = "", ":path": target = "", ":authority": authority } = pseudo;
      const headers = fromHttp2(raw);
      if (authority !== undefined) headers.set("host", authority);
      // HTTP/2 splits this header, and HTTP/1.1 allows only one (RFC 9113 §8.2.3).
      if (headers.has("cookie")) headers.set("cookie", headers.get("cookie") as string);
      const body = flags & END_STREAM ? null : bodyOf(stream);
      const incoming = new Incoming({ method, target, headers }, body, channelOf(stream, method, address));
      this.#unreadMs.set(stream, 0);
      stream.on("drain", () => this.#unreadMs.set(stream, 0));
      this.#idleMs = 0;
      stream.on("error", () => undefined).on("aborted", () => incoming.finish(false));
      stream.on("finish", () => incoming.isAnswered && incoming.finish(true));
      stream.on("close", () => {
        this.#unreadMs.delete(stream);
        incoming.finish(incoming.isAnswered && !stream.rstCode);
      });
      void incoming.runWith(handler);
    });
    server.emit("connection", socket);
  }

  close(): void {
    this.#session?.close();
  }

  sweep(passedMs: number): void {
    for (const [stream, ms] of this.#unreadMs) {
      this.#unreadMs.set(stream, stream.writableLength > 0 ? ms + passedMs : 0);
      if (ms > UNREAD_MS) stream.destroy(new Error("the client reads nothing"));
    }
    if (this.#unreadMs.size === 0) this.#idleMs += passedMs;
    if (this.#idleMs > KEEP_ALIVE_MS) this.#session?.destroy();
  }
}

function channelOf(stream: ServerHttp2Stream, method: string, address: string): Channel {
  const isOpen = (): boolean => !stream.destroyed && !stream.closed;
  return {
    address,
    interim({ status, headers }) {
      if (isOpen()) stream.additionalHeaders({ ...toHttp2(headers), ":status": status });
    },
    respond({ status, headers, body }) {
      if (!isOpen()) return;
      // gRPC reports an early error in a head that ends the stream.
      const endStream = method === "HEAD" || !allowsBody(status) || status === 205 || body.whole?.length === 0;
      stream.respond({ ...toHttp2(headers), ":status": status }, { endStream, waitForTrailers: !endStream });
      if (!endStream) writeBody(stream, body);
    },
    breakOff: () => stream.destroy(new Error("the response broke off")),
  };
}
