/** One client connection. Its requests are handled in sequence, and each goes to the runtime that is best at that time. */
import type { Socket } from "node:net";
import { priorityOfCall } from "../../../lib/http/priority.ts";
import { breakOff } from "../http/break-off.ts";
import type { Slot } from "../http/connection-limit.ts";
import { type Head, MalformedMessage, MessageReader, type MessageReceiver } from "../http/message-reader.ts";
import { UnreadOutput } from "../http/sweep.ts";
import { accepts } from "./accepts.ts";
import { callers, tokenOf } from "./callers.ts";
import { Exchange, type ExchangeListener } from "./exchange.ts";
import { OVERLOAD, Refusal } from "./refusal.ts";
import { RefusalPace } from "./refusal-pace.ts";
import type { Client } from "./request-head.ts";
import { Rests } from "./rests.ts";
import type { Caller, Shares, Use } from "./shares.ts";
import type { SiteRoute } from "./site-route.ts";
import type { Upstream } from "./upstream.ts";

/** As in workerd. It is above the edge's limit, so that clients normally get the edge's more specific error. */
const MAX_HEAD_BYTES = 128 * 1_024;
/** Buffer limit for pipelined requests. */
const MAX_EARLY_BYTES = 65_536;
/** Idle timeout, both between requests and within a request. */
const SILENT_MS = 60_000;
/** Timeout for receiving a request's headers, and for lingering after the last response. */
const COMPLETE_WITHIN_MS = 30_000;
/** How long a request may still wait for its response after the client half-closes the connection. */
const HALF_CLOSED_MS = 500;

const NO_REGION = new Refusal({ status: 503, code: "no_region", detail: "no region is running: see `mpreg status`" });
const NO_RUNTIME = new Refusal({
  status: 503,
  code: "region_unreachable",
  detail: "The runtime is not running. Nothing was applied.",
  extra: {
    reached: false,
  },
});
const TOO_MANY = new Refusal({
  status: 503,
  code: "too_many_connections",
  detail: "This client already has its share of the connections. Nothing was applied.",
});

const rests = new Rests(accepts);
const refusalPace = new RefusalPace((send) => accepts.refuse(send));

/**
 * - `waiting`: for a request's headers.
 * - `passing`: the request is in the queue or at a runtime.
 * - `shedding`: the request will be refused because of overload.
 * - `skipping`: the response came early, and the rest of the request is discarded.
 * - `ending`: the connection is closing.
 */
type Stage = "waiting" | "passing" | "shedding" | "skipping" | "ending";

export interface Destinations {
  /** Returns the runtimes, best first. */
  readonly upstreams: () => readonly Upstream[];
  /** Set for a planet's front door. Any other port belongs to one runtime, and fails as that runtime would. */
  readonly frontDoor: { readonly sites: SiteRoute | null } | null;
}

export class ClientConnection implements ExchangeListener, MessageReceiver {
  readonly address: string;
  readonly isSecure: boolean;
  readonly #client: Socket;
  readonly #destinations: Destinations;
  readonly #shares: Shares;
  readonly #slot: Slot;
  readonly #requests = new MessageReader("request", MAX_HEAD_BYTES);
  readonly #unread = new UnreadOutput();
  #stage: Stage = "waiting";
  #exchange: Exchange | null = null;
  #caller: Caller | null = null;
  /** Set while a request counts towards the caller's share. */
  #use: Use | null = null;
  /** Pipelined bytes, buffered until the current response ends. Null while a request is still arriving. */
  #early: Buffer[] | null = null;
  /** Sweeps count this down, so a pause of this process is not held against the client. */
  #leftMs = SILENT_MS;
  /** Set from the head of a request that is refused at once until the end of that event. */
  #refusal: Refusal | null = null;
  #heldRefusal: Refusal | null = null;
  #isLast = false;
  #isHead = false;
  /** Whether the latest request was for a site. */
  #isVisitor = false;

  constructor(
    socket: Socket,
    { address, isSecure, slot }: Client & { readonly slot: Slot },
    destinations: Destinations,
    shares: Shares,
  ) {
    this.address = address;
    this.isSecure = isSecure;
    this.#client = socket;
    this.#destinations = destinations;
    this.#shares = shares;
    this.#slot = slot;
    socket
      .on("data", (bytes: Buffer) => this.#received(bytes))
      .on("drain", () => this.#drainedOutput())
      .on("end", () => this.#clientEnded())
      .on("error", () => socket.destroy())
      .on("close", () => {
        this.#endExchange();
        shares.leave(address, this.#caller);
      });
  }

  get isFrontDoor(): boolean {
    return this.#destinations.frontDoor !== null;
  }

  /** Whether a finite response is in progress. Event streams and tunnels do not count. */
  get isAnswering(): boolean {
    if (this.#stage === "ending") return !this.#client.writableFinished && !this.#client.destroyed;
    return this.#exchange !== null && !this.#exchange.isEndless;
  }

  /** Closes the connection after the current response. */
  close(): void {
    this.#isLast = true;
    if (this.#stage === "waiting") this.#client.destroySoon();
  }

  /** A hub that leaves closes only its own agents' sockets and watches. Its runtime would wait for those that it relays. */
  closeIfResumable(): void {
    if (this.isFrontDoor || !this.#exchange?.isResumable) return;
    this.#endExchange();
    this.#end();
  }

  #enter(stage: Stage, leftMs: number): void {
    this.#stage = stage;
    this.#leftMs = leftMs;
    this.#slot.set(stage === "passing" ? "busy" : "idle");
  }

  #received(bytes: Buffer): void {
    if (this.#exchange?.isTunnel) return this.body(bytes);
    if (this.#stage === "ending") return;
    if (this.#early) {
      this.#early.push(bytes);
      if (lengthOf(this.#early) > MAX_EARLY_BYTES) this.#client.pause();
      return;
    }
    const isFirst = this.#requests.headBytes === 0;
    try {
      const rest = this.#requests.read(bytes, this);
      if (rest) this.#requestCompleted(rest);
      else if (this.#stage === "passing") this.#leftMs = SILENT_MS;
      else if (this.#stage === "waiting" && isFirst) this.#leftMs = Math.min(this.#leftMs, COMPLETE_WITHIN_MS);
    } catch (error) {
      this.#refuse(refusalOf(error));
    }
    this.#exchange?.start();
    const refusal = this.#refusal;
    this.#refusal = null;
    if (refusal && this.#stage === "shedding") this.shed(refusal);
  }

  /** Called with the request line and headers. */
  head(request: Head): void {
    const { frontDoor } = this.#destinations;
    const sites = frontDoor?.sites?.claims(request) ? frontDoor.sites : null;
    const upstreams = sites ? [sites.target] : this.#destinations.upstreams();
    const { priority, subject } = sites ? VISIT : priorityOfCall(request.method, request.target);
    // A peer's token is used only once.
    const caller = this.#callerWith(priority === "peer" ? "" : tokenOf(request));
    // Another edge has already worked on a forwarded request, which a flood of direct ones would crowd out.
    const via = request.target.startsWith("/hubs/") ? "forwarded " : "";
    const call = { request, priority, flow: callers.flowOf(caller.token, this.address, via + subject) };
    this.#isHead = request.method === "HEAD";
    this.#isVisitor = sites !== null;
    if (upstreams[0]?.sheds(call, performance.now())) {
      this.#stage = "shedding";
      this.#refusal = OVERLOAD[priority];
      return;
    }
    const use = priority === "peer" || priority === "urgent" ? "urgent" : "ordinary";
    const hasRoom = this.#shares.hasRoom(caller, use);
    this.#enter("passing", SILENT_MS);
    if (!hasRoom) {
      upstreams[0]?.countRefused(priority);
      return this.#refuse(TOO_MANY);
    }
    this.#use = use;
    caller.held[use] += 1;
    this.#exchange = new Exchange(call, upstreams, this.#client, this);
  }

  #callerWith(token: string): Caller {
    if (this.#caller?.token === token) return this.#caller;
    this.#shares.leave(this.address, this.#caller);
    this.#caller = this.#shares.join(this.address, token);
    return this.#caller;
  }

  framing(text: string): void {
    this.body(Buffer.from(text, "latin1"));
  }

  body(bytes: Buffer): void {
    if (this.#exchange?.send(bytes) === false) this.#client.pause();
  }

  #requestCompleted(rest: Buffer): void {
    if (this.#stage === "ending") return;
    this.#early = rest.length > 0 ? [rest] : [];
    if (this.#stage === "skipping") return this.#next();
    this.#leftMs = Infinity;
    if (this.#exchange) this.#exchange.isRequestComplete = true;
  }

  drained(): void {
    if (this.#leftMs !== Infinity) this.#leftMs = SILENT_MS;
    this.#client.resume();
  }

  tunnelled(): void {
    for (const bytes of this.#early ?? []) this.body(bytes);
    this.#early = null;
    this.#leftMs = Infinity;
    // The client may have given up just before the upgrade, and no deadline would close its tunnel.
    if (this.#client.readableEnded) this.#exchange?.end();
  }

  answered(isLast: boolean): void {
    this.#endExchange();
    if (isLast) return this.#end();
    if (this.#early) return this.#next();
    this.#enter("skipping", COMPLETE_WITHIN_MS);
    this.#client.resume();
  }

  shed(refusal: Refusal): void {
    this.#endExchange();
    if (!this.#early) return this.#sendOverload(refusal);
    this.#enter("shedding", SILENT_MS);
    this.#heldRefusal = refusal;
    const now = performance.now();
    rests.refused(now);
    refusalPace.add(this.#sendHeld, now);
  }

  readonly #sendHeld = (): void => {
    if (this.#stage === "shedding" && this.#heldRefusal) this.#sendOverload(this.#heldRefusal);
  };

  /** The connection stays open if the whole request has arrived, because a new one would cost more than the refusal. */
  #sendOverload(refusal: Refusal): void {
    const isLast = this.#isLast || !this.#early || !this.#requests.keepAlive;
    this.#client.write(refusal.toMessage({ isHead: this.#isHead, isVisitor: this.#isVisitor, isLast }));
    this.answered(isLast);
  }

  unreachable(): void {
    this.#refuse(this.isFrontDoor ? NO_REGION : NO_RUNTIME);
  }

  failed(refusal: Refusal): void {
    if (this.isFrontDoor) this.#refuse(refusal);
    else breakOff(this.#client);
  }

  #drainedOutput(): void {
    if (this.#exchange) this.#exchange.resume();
    else if (this.#stage === "waiting" && this.#early) this.#next();
  }

  /** A client that pipelines requests gets no further responses while it reads none. */
  #next(): void {
    if (this.#isLast || !this.#requests.keepAlive) return this.#end();
    this.#enter("waiting", SILENT_MS);
    if (this.#client.writableNeedDrain) return;
    if (this.#early?.length) return void setImmediate(() => this.#readEarly());
    this.#early = null;
    if (this.#client.isPaused()) this.#client.resume();
  }

  /** Pipelined requests take turns with other connections. */
  #readEarly(): void {
    if (this.#stage !== "waiting" || !this.#early || this.#client.destroyed) return;
    const early = Buffer.concat(this.#early);
    this.#early = null;
    this.#client.resume();
    this.#received(early);
  }

  #refuse(refusal: Refusal): void {
    const hasResponse = this.#stage === "skipping" || this.#exchange?.isAnswering;
    const isHead = this.#stage === "passing" && this.#isHead;
    this.#endExchange();
    if (this.#stage === "ending") return;
    if (hasResponse) return breakOff(this.#client);
    this.#client.write(refusal.toMessage({ isHead, isVisitor: this.#isVisitor, isLast: true }));
    this.#end();
  }

  /**
   * A lingering close. It keeps discarding input, because a reset could destroy a response that the client has not
   * read.
   */
  #end(): void {
    this.#enter("ending", COMPLETE_WITHIN_MS);
    this.#client.end();
    this.#client.resume();
  }

  #clientEnded(): void {
    const exchange = this.#exchange;
    if (!exchange) this.#end();
    else if (exchange.isTunnel) exchange.end();
    else if (exchange.isAnswering || exchange.isWaiting || !exchange.isRequestComplete) this.#client.destroy();
    else {
      // Usually the client is gone, but some, such as `nc -N`, half-close after the request and keep reading.
      this.#isLast = true;
      setTimeout(() => {
        if (this.#exchange && !exchange.isAnswering) this.#client.destroy();
      }, HALF_CLOSED_MS);
    }
  }

  #endExchange(): void {
    const exchange = this.#exchange;
    if (this.#caller && this.#use) this.#caller.held[this.#use] -= 1;
    this.#exchange = null;
    this.#use = null;
    exchange?.abort();
  }

  /** Enforces the deadlines. There is none while a runtime is slow, or while the client reads its response slowly. */
  sweep(passedMs: number): void {
    const client = this.#client;
    if (this.#unread.isOverdue(client, passedMs)) return breakOff(client);
    this.#leftMs -= passedMs;
    if (this.#leftMs > 0 || client.writableLength > 0) return;
    if (this.#stage === "waiting" && this.#requests.headBytes === 0) return void client.destroy();
    if (this.#stage === "ending" || this.#stage === "skipping") return void client.destroy();
    // Do not blame the client if the runtime applies backpressure or the response has started.
    if (client.isPaused() || this.#exchange?.isAnswering) return;
    this.#refuse(
      new Refusal({ status: 408, code: "request_timeout", detail: "the request was not completed in time" }),
    );
  }
}

/** Every path of a site's host belongs to the site, so it says nothing about the request's class. */
const VISIT = { priority: "read", subject: "" } as const;

function lengthOf(pieces: readonly Buffer[]): number {
  return pieces.reduce((sum, { length }) => sum + length, 0);
}

function refusalOf(error: unknown): Refusal {
  if (!(error instanceof MalformedMessage)) {
    console.error(error);
    return new Refusal({ status: 500, code: "front_door_error", detail: "internal error in the gate: see its log" });
  }
  if (error.isHeadTooLarge) return new Refusal({ status: 431, code: "headers_too_large", detail: error.message });
  return new Refusal({
    status: 400,
    code: "malformed_request",
    detail: `the request is not valid HTTP/1.1: ${error.message}`,
  });
}
