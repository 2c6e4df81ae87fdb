/**
 * Lets a long poll wait without an open call, for which the object would be billed (REST-8). The edge holds a socket that
 * may hibernate. The hub reports there that the answer is ready, and the edge then fetches it with an ordinary call.
 */
import type { Reply } from "../hub-core/base/problem.ts";
import type { Beat } from "../hub-core/base/time/beat.ts";
import type { DurationMs } from "../hub-core/base/types.ts";
import type { Question } from "../hub-core/hub/index.ts";
import type { AcceptSocket } from "./accept-socket.ts";
import { closeQuietly } from "./links/index.ts";

export type LongPoll = Extract<Question, { kind: "mirror" | "state-watch" }> & { readonly waitMs: DurationMs };

/** Peer requests never have this path, so only the edge in front of this hub can send it. */
const POLL_URL = "https://hub/poll";
const POLL_HEADER = "x-mpreg-poll";
const ATTACHMENT = "poll";
/** The code that closes a socket whose answer is ready. */
export const READY = 4200;
/** Each socket costs a request. With about this many, staying awake is cheaper. */
const MAX_POLLS = 64;

export function pollRequest(poll: LongPoll): Request {
  const header = encodeURIComponent(JSON.stringify(poll));
  return new Request(POLL_URL, { headers: { upgrade: "websocket", [POLL_HEADER]: header } });
}

export const isPollRequest = ({ url }: Request): boolean => url === POLL_URL;

interface PollSocketsOptions {
  readonly accept: AcceptSocket;
  readonly beat: Beat;
  readonly ask: (poll: LongPoll, replied: (reply: Reply) => void) => void;
}

export class PollSockets {
  readonly #o: PollSocketsOptions;
  #waiting = 0;

  constructor(options: PollSocketsOptions) {
    this.#o = options;
  }

  accept({ headers }: Request): Response {
    if (this.#waiting >= MAX_POLLS) return new Response(null, { status: 429 });
    const poll = JSON.parse(decodeURIComponent(headers.get(POLL_HEADER) ?? "")) as LongPoll;
    const { 0: client, 1: server } = new WebSocketPair();
    server.serializeAttachment(ATTACHMENT);
    this.#o.accept(server);
    this.#waiting += 1;
    // The edge ends its wait on time. Here the poll ends at a beat, so that it needs no alarm of its own.
    const now = Date.now();
    this.#o.ask({ ...poll, waitMs: this.#o.beat.from(now + poll.waitMs) - now }, ({ ok }) => {
      this.#waiting -= 1;
      closeQuietly(server, ok ? READY : 1000, "");
    });
    return new Response(null, { status: 101, webSocket: client });
  }

  /** Closes a socket that the edge has closed, or whose poll was lost in a restart. Returns false for other sockets. */
  end(socket: WebSocket): boolean {
    if (socket.deserializeAttachment() !== ATTACHMENT) return false;
    closeQuietly(socket, 1000, "");
    return true;
  }
}
