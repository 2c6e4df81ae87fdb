/**
 * Visitors' WebSockets. Code in a Worker cannot pause a WebSocket that it reads. So the agent opens one more connection
 * for each, and the object gives the two ends of one pair to the agent and to the visitor. The runtime then passes one
 * message at a time by itself, and makes the sender wait.
 */
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { sleep } from "../../../lib/waits.ts";
import { bytesOf, textOf } from "../protocol/frames.ts";
import { MAX_MESSAGE_BYTES, MAX_WINDOW } from "../protocol/limits.ts";
import { CLOSE, readMessages, writeMessage } from "../protocol/socket-messages.ts";
import type { Stream } from "../protocol/stream.ts";

export const TICKET_HEADER = "x-mpreg-ticket";
/** The time for the last message and the close frame, after the agent has ended the stream. */
const LINGER_MS: DurationMs = 2_000;
const LONGEST_POLL_MS: DurationMs = 250;

export function ticketRequest(ticket: string): Request {
  return new Request("https://tunnel/", { headers: { upgrade: "websocket", [TICKET_HEADER]: ticket } });
}

export class VisitorSockets {
  /** The visitor's end for each ticket, once the agent has taken the other. */
  readonly #ends = new Map<string, WebSocket | null>();
  readonly #self: () => Fetcher;
  readonly #report: (reason: string) => void;

  constructor(self: () => Fetcher, report: (reason: string) => void) {
    this.#self = self;
    this.#report = report;
  }

  issue(): string {
    const ticket = crypto.randomUUID();
    this.#ends.set(ticket, null);
    return ticket;
  }

  withdraw(ticket: string): void {
    this.#ends.delete(ticket);
  }

  /** The first call with a ticket is the agent's, and the second comes from `open`. */
  redeem(ticket: string): Response {
    const end = this.#ends.get(ticket);
    if (end === undefined) return new Response("The visitor has left.\n", { status: 410 });
    if (end) return new Response(null, { status: 101, webSocket: end });
    const { 0: agent, 1: visitor } = new WebSocketPair();
    this.#ends.set(ticket, visitor);
    return new Response(null, { status: 101, webSocket: agent });
  }

  /** Returns the visitor's end, which closes with the stream. `ticket` is missing if the agent has not used it. */
  async open(stream: Stream, ticket: string | undefined): Promise<WebSocket | null> {
    if (ticket === undefined) return bridge(stream, this.#report);
    // Only the signal of a `fetch` can end a WebSocket that the runtime passes on, as a revoked token requires.
    const ended = new AbortController();
    const { webSocket } = await this.#self().fetch(ticketRequest(ticket), { signal: ended.signal });
    const linger = (): Promise<void> => {
      stream.close();
      return sleep(LINGER_MS);
    };
    const end = (): void => ended.abort();
    stream[Symbol.asyncIterator]().next().then(linger).then(end, end);
    return webSocket;
  }
}

/** The stream itself carries the messages if the agent cannot open another connection. */
function bridge(stream: Stream, report: (reason: string) => void): WebSocket {
  const { 0: client, 1: server } = new WebSocketPair();
  const close = (code: number, reason: string): void => {
    stream.reset();
    try {
      if (code === CLOSE.withoutCode) server.close();
      else server.close(code === CLOSE.abnormal ? CLOSE.failed : code, reason);
    } catch {
      // The visitor has closed it first.
    }
  };
  const cut = (code: number, reason: string): void => {
    if (!stream.isClosed) report(`${reason}, because the agent has opened no connection for this WebSocket`);
    close(code, reason);
  };
  server.binaryType = "arraybuffer";
  server.accept();
  server.addEventListener("message", ({ data }) => {
    const isText = typeof data === "string";
    const bytes = isText ? bytesOf(data) : new Uint8Array(data as ArrayBuffer);
    if (bytes.length > MAX_MESSAGE_BYTES) cut(CLOSE.tooLarge, `a message has at most ${MAX_MESSAGE_BYTES} bytes`);
    // The runtime cannot pause a WebSocket, so the only alternative is to buffer without a limit.
    else if (stream.backlog > MAX_MESSAGE_BYTES) cut(CLOSE.overloaded, "too many messages are unread");
    else writeMessage(stream, { kind: isText ? "text" : "binary", bytes });
  });
  // A reset after the visitor's close would discard the messages before it.
  let hasLeft = false;
  server.addEventListener("close", ({ code, reason }) => {
    hasLeft = true;
    writeMessage(stream, { kind: "close", code, reason });
  });
  server.addEventListener("error", () => hasLeft || stream.reset());
  const isBehind = (): boolean => server.bufferedAmount > MAX_WINDOW && !hasLeft && !stream.isClosed;
  const pump = async (): Promise<void> => {
    for await (const message of readMessages(stream)) {
      if (message.kind === "close") return close(message.code, message.reason);
      if (hasLeft) continue;
      server.send(message.kind === "text" ? textOf(message.bytes) : message.bytes);
      // No event says that the visitor has caught up.
      for (let ms = 1; isBehind(); ms = Math.min(2 * ms, LONGEST_POLL_MS)) await sleep(ms);
    }
  };
  void pump()
    .catch(() => undefined)
    .then(() => close(CLOSE.failed, "the tunnel's stream has ended"));
  return client;
}
