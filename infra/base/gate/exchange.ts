/** Queues one request for a runtime, relays it, and relays the response back to the client. */

import type { Socket } from "node:net";
import type { CodeOf } from "../../../hub-core/base/error-codes.ts";
import type { Ticket } from "../../../hub-core/base/load/admission.ts";
import { type Priority, SHED_CODES } from "../../../hub-core/base/load/priorities.ts";
import { mayThrottle, priorityOfCall } from "../../../lib/http/priority.ts";
import { ADDRESSED } from "../../../lib/http/urgent-calls.ts";
import { NO_BYTES } from "../http/body.ts";
import { breakOff } from "../http/break-off.ts";
import type { Head, MessageReceiver } from "../http/message-reader.ts";
import type { Connection, ConnectionUser } from "../http/pool.ts";
import { callers } from "./callers.ts";
import { OVERLOAD, Refusal } from "./refusal.ts";
import { type Client, forRuntime } from "./request-head.ts";
import type { Upstream, Waiting } from "./upstream.ts";

/** Safe methods (RFC 9110 §9.2.1), which can be retried. */
const SAFE: ReadonlySet<string> = new Set(["GET", "HEAD", "OPTIONS"]);
const RESUMABLE = /^\/api\/(?:agent|watch)(?:\?|$)/;
const SWITCHING_PROTOCOLS = 101;
/** A burst may wait this long. It is below the timeouts of our clients, so they learn that nothing was applied. */
export const WAITS_AT_MOST_MS = 5_000;
/** The runtime learns of a wait from this length on. */
const NOTED_WAIT_MS = 100;
/** The gate reads no more of a waiting request's body. */
const MAX_HELD_BYTES = 16_384;
/** A client may act on a head whose body is slow. See `RuntimeKind.holdsHeads`. */
const HEAD_HELD_MS = 500;
/** A read can be a visit or a proxied request, whose refusal comes from an application and concerns only that one. */
const THROTTLED: ReadonlySet<Priority> = new Set(["urgent", "write"]);
/** A visitor's POST can be a write too, and an application may use the same codes. It does not use our problem types. */
const SHED = new RegExp(`"type":"urn:mpreg:problem:(?:${SHED_CODES.join("|")})"`);

export interface GateCall extends Pick<Ticket, "priority" | "flow"> {
  readonly request: Head;
}

export interface ExchangeListener extends Client {
  readonly isFrontDoor: boolean;
  /** The response is complete. If `isLast`, the client connection must be closed. */
  answered(isLast: boolean): void;
  /** No runtime has seen the request. */
  shed(refusal: Refusal): void;
  /** No runtime accepts connections. */
  unreachable(): void;
  /** The runtime may have processed the request, but the client has got no response. */
  failed(refusal: Refusal): void;
  /** More of the request's body can be sent. */
  drained(): void;
  /** The connection was upgraded, so further bytes are not HTTP. */
  tunnelled(): void;
}

export class Exchange implements ConnectionUser, MessageReceiver {
  /** True after a 101 response, when further bytes are not HTTP. */
  isTunnel = false;
  /** True for an event stream or a tunnel, which never finishes on its own. */
  isEndless = false;
  /** The runtime's connection can be reused only if the whole request was sent. */
  isRequestComplete = false;
  /** True once the final (not an interim) response has started. */
  isAnswering = false;
  readonly #call: GateCall;
  readonly #client: Socket;
  readonly #listener: ExchangeListener;
  readonly #since = performance.now();
  readonly #upstreams: readonly Upstream[];
  #tried = 0;
  #upstream: Upstream | null = null;
  /** Null once the response has begun. */
  #ticket: Waiting | null = null;
  /** Whether this exchange is counted in the upstream's `inFlight`. */
  #isCounted = false;
  /** Null while the request waits, and after the end. */
  #connection: Connection | null = null;
  #isConnected = false;
  /** The body so far, kept for a later attempt. Null once that is impossible. */
  #held: Buffer[] | null = [];
  #heldBytes = 0;
  #repeats = 0;
  #isOver = false;
  /** True from the head of a response that may be a refusal for overload until its body, which has the type. */
  #mayBeShed = false;
  readonly #partOfHead: Buffer[] = [];
  /** True from the head of a response with a length until the start of its body. */
  #awaitsBody = false;
  #headTimer: NodeJS.Timeout | undefined;

  constructor(call: GateCall, upstreams: readonly Upstream[], client: Socket, listener: ExchangeListener) {
    this.#call = call;
    this.#upstreams = upstreams;
    this.#client = client;
    this.#listener = listener;
  }

  /** True while the request is in the gate's queue. */
  get isWaiting(): boolean {
    return this.#connection === null && !this.#isOver;
  }

  /** True for an agent's socket and for a watch, whose clients continue at another edge. */
  get isResumable(): boolean {
    return this.isEndless && RESUMABLE.test(this.#call.request.target.replace(ADDRESSED, ""));
  }

  /** Call after the client's bytes were parsed, so that a short body shares the head's packet. Later calls do nothing. */
  start(): void {
    if (this.#tried === 0) this.#tryNext();
  }

  #tryNext(): void {
    const upstream = this.#upstreams[this.#tried++];
    if (!upstream) return this.#listener.unreachable();
    if (upstream.isClosed) return this.#tryNext();
    const { priority, flow } = this.#call;
    this.#upstream = upstream;
    this.#isCounted = this.#listener.isFrontDoor;
    if (this.#isCounted) upstream.inFlight += 1;
    this.#ticket = {
      priority,
      flow,
      since: this.#since,
      deadline: this.#since + WAITS_AT_MOST_MS,
      start: () => this.#connect(upstream, true),
      round: -1,
      refuse: () => queueMicrotask(() => this.#refused(upstream, OVERLOAD[priority])),
    };
    upstream.submit(this.#ticket);
  }

  #refused(upstream: Upstream, refusal: Refusal): void {
    if (this.#isOver) return;
    this.#leave();
    if (upstream.isClosed) this.#tryNext();
    else this.#listener.shed(refusal);
  }

  #connect(upstream: Upstream, mayReuse: boolean): void {
    const connection = upstream.pool.take(this, mayReuse);
    const { socket } = connection;
    const gateWaitedMs = Math.round(performance.now() - this.#since);
    connection.reader.hasNoBody = this.#call.request.method === "HEAD";
    this.#connection = connection;
    let text = forRuntime(
      this.#call.request,
      this.#listener,
      gateWaitedMs >= NOTED_WAIT_MS ? { gateWaitedMs } : undefined,
    );
    for (const piece of this.#held ?? []) text += piece.toString("latin1");
    socket.write(text, "latin1");
    this.#isConnected = false;
    if (socket.connecting) socket.once("connect", () => this.#connection === connection && this.#connected());
    else this.#connected();
  }

  /** Once connected, the runtime may execute the request, so only safe requests stay retryable. */
  #connected(): void {
    this.#isConnected = true;
    const mayRepeat = SAFE.has(this.#call.request.method) && this.#repeats < (this.#upstream?.kind.repeats ?? 0);
    if (!mayRepeat) this.#held = null;
    if (this.#heldBytes > MAX_HELD_BYTES && !this.#connection?.socket.writableNeedDrain) this.drained();
  }

  /** Sends part of the request body. Returns false on backpressure, after which `drained` is called. */
  send(piece: Buffer): boolean {
    if (this.#isConnected) this.#held = null;
    this.#held?.push(piece);
    if (this.#connection) return this.#connection.socket.write(piece);
    this.#heldBytes += piece.length;
    return this.#isOver || this.#heldBytes <= MAX_HELD_BYTES;
  }

  drained(): void {
    this.#listener.drained();
  }

  /** Resumes reading from the runtime after the write buffer to the client has drained. */
  resume(): void {
    this.#connection?.socket.resume();
  }

  received(bytes: Buffer): void {
    const connection = this.#connection;
    if (!connection) return;
    if (!this.#upstream?.kind.holdsHeads) this.#held = null;
    const wasTunnel = this.isTunnel;
    let rest: Buffer | null = bytes;
    try {
      // Keep reading after an interim response such as 100 Continue.
      while (rest && rest.length > 0 && !this.isTunnel) {
        rest = connection.reader.read(rest, this);
        if (this.isAnswering) break;
      }
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      return this.#fail("invalid_answer", `returned an invalid response: ${reason}`);
    }
    const isComplete = rest !== null && this.isAnswering && !this.isTunnel;
    const surplus = isComplete ? (rest?.length ?? 0) : 0;
    if (!wasTunnel && connection.reader.headBytes > 0) return void this.#partOfHead.push(bytes);
    if (this.#held && this.#awaitsBody && !isComplete && !this.isEndless) return this.#holdHead(bytes);
    this.#write(surplus === 0 ? bytes : bytes.subarray(0, -surplus));
    if (isComplete) this.#answered(connection, surplus === 0);
    else if (this.isTunnel && !wasTunnel) this.#listener.tunnelled();
  }

  #holdHead(bytes: Buffer): void {
    this.#partOfHead.push(bytes);
    clearTimeout(this.#headTimer);
    this.#headTimer = setTimeout(() => this.#write(NO_BYTES), HEAD_HELD_MS);
  }

  /** A head is passed on only when it is whole and valid, because until then the client can still get a 502. */
  #write(bytes: Buffer): void {
    this.#held = null;
    clearTimeout(this.#headTimer);
    const whole = this.#partOfHead.length === 0 ? bytes : Buffer.concat([...this.#partOfHead.splice(0), bytes]);
    if (!this.#client.write(whole)) this.#connection?.socket.pause();
  }

  /** Called with the response's status line and headers. */
  head(response: Head): void {
    const { status, headers } = response;
    this.isTunnel = status === SWITCHING_PROTOCOLS;
    this.isAnswering = this.isTunnel || status >= 200;
    this.#awaitsBody = this.isAnswering && headers.has("content-length");
    if (this.isAnswering) callers.answered(this.#call.request, response);
    this.#mayBeShed = (status === 429 || status === 503) && THROTTLED.has(this.#call.priority);
    if (this.isAnswering && !this.#mayBeShed) this.#upstream?.throttles.answered(this.#call, false, performance.now());
    this.#releaseTicket();
    if (this.isTunnel || headers.get("content-type")?.startsWith("text/event-stream")) {
      this.isEndless = true;
      this.#uncount();
    }
  }

  /** This only notes the start of the body, and looks for a refusal. `received` passes the bytes on as they came. */
  body(bytes: Buffer): void {
    this.#awaitsBody = false;
    if (!this.#mayBeShed) return;
    this.#mayBeShed = false;
    const { method, target } = this.#call.request;
    const isShed = SHED.test(bytes.toString("latin1")) && mayThrottle(priorityOfCall(method, target));
    this.#upstream?.throttles.answered(this.#call, isShed, performance.now());
  }

  #answered(connection: Connection, isExact: boolean): void {
    const { keepAlive } = connection.reader;
    this.#isOver = true;
    this.#leave();
    if (keepAlive && isExact && this.isRequestComplete && !this.#upstream?.isClosed)
      this.#upstream?.pool.keep(connection);
    else connection.socket.destroy();
    this.#listener.answered(!keepAlive);
  }

  closed(error: Error | null): void {
    const connection = this.#connection;
    const upstream = this.#upstream;
    if (!connection || !upstream) return;
    if (this.#held && this.#isConnected) {
      this.#repeats += 1;
      clearTimeout(this.#headTimer);
      this.#partOfHead.length = 0;
      this.isAnswering = false;
      connection.user = null;
      return this.#connect(upstream, false);
    }
    this.#leave();
    if (this.#held) {
      upstream.seen = "silent";
      return this.#tryNext();
    }
    this.#isOver = true;
    if (!error && (this.isTunnel || connection.reader.endsWithConnection)) this.#listener.answered(true);
    else this.#fail("region_ended", "closed the connection without a response, and may have processed the request");
  }

  /** Propagates the client's half-close to the runtime. */
  end(): void {
    this.#connection?.socket.end();
  }

  /** Drops a waiting request. Otherwise it resets the runtime's connection, which cancels the work there immediately. */
  abort(): void {
    const connection = this.#connection;
    this.#isOver = true;
    this.#leave();
    if (!connection) return;
    // If workerd accepts a WebSocket on a connection that was reset, it never releases it, and cannot stop gracefully.
    if (!this.isAnswering && this.#call.request.headers.has("upgrade")) connection.socket.destroy();
    else breakOff(connection.socket);
  }

  #fail(code: CodeOf<502>, what: string): void {
    this.abort();
    if (this.isAnswering) breakOff(this.#client);
    else this.#listener.failed(new Refusal({ status: 502, code, detail: `${this.#upstream?.name} ${what}` }));
  }

  /** Gives up everything that this exchange holds at its runtime. */
  #leave(): void {
    clearTimeout(this.#headTimer);
    if (this.#connection) this.#connection.user = null;
    this.#connection = null;
    this.#isConnected = false;
    this.#uncount();
    this.#releaseTicket();
  }

  #releaseTicket(): void {
    const ticket = this.#ticket;
    this.#ticket = null;
    if (ticket) this.#upstream?.release(ticket);
  }

  #uncount(): void {
    if (this.#upstream && this.#isCounted) this.#upstream.inFlight -= 1;
    this.#isCounted = false;
  }
}
