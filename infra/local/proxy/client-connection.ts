/** One client connection. Requests are handled in sequence, and each is routed to the currently best region. */
import type { Socket } from "node:net";
import { breakOff } from "../../http/break-off.ts";
import { type Head, MalformedMessage, MessageReader, type MessageReceiver } from "../../http/message-reader.ts";
import type { Edge } from "./edge.ts";
import { Exchange, type ExchangeListener } from "./exchange.ts";
import { Refusal } from "./refusal.ts";
import { acceptable } from "./request-head.ts";
import type { SiteRoute } from "./site-route.ts";

/**
 * Size limit for request headers. It is twice the edge's limit, so that clients normally get the edge's more specific
 * error.
 */
const MAX_HEAD_BYTES = 65_536;
/** Buffer limit for pipelined requests. */
const MAX_EARLY_BYTES = 65_536;
/** Idle timeout, both between requests and within a request. */
const SILENT_MS = 60_000;
/** Timeout for receiving a request's headers, and for lingering after the last response. */
const COMPLETE_WITHIN_MS = 30_000;
/** How long a read may still wait for its response after the client half-closes the connection. */
const HALF_CLOSED_MS = 500;

/**
 * - `waiting`: for a request's headers.
 * - `passing`: an edge is handling the request.
 * - `skipping`: the response came early, and the rest of the request is discarded.
 * - `ending`: the connection is closing.
 */
type Stage = "waiting" | "passing" | "skipping" | "ending";

/** Shared by all connections of a proxy. */
export interface ProxyState {
  /** Returns the edges, best first. */
  readonly edges: () => readonly Edge[];
  readonly sites: SiteRoute | null;
  /** Idle connections, longest idle first. */
  readonly waiting: Set<ClientConnection>;
}

export class ClientConnection implements ExchangeListener, MessageReceiver {
  readonly #client: Socket;
  readonly #proxy: ProxyState;
  readonly #requests = new MessageReader("request", MAX_HEAD_BYTES);
  #stage: Stage = "waiting";
  #exchange: Exchange | null = null;
  /** Pipelined bytes, buffered until the current response ends. Null while a request is still arriving. */
  #early: Buffer[] | null = null;
  #deadline = Infinity;
  #isLast = false;
  /** Whether the latest request was for a site. */
  #isVisitor = false;

  constructor(client: Socket, proxy: ProxyState) {
    this.#client = client;
    this.#proxy = proxy;
    client
      .on("data", (bytes: Buffer) => this.#received(bytes))
      .on("drain", () => this.#exchange?.resume())
      .on("end", () => this.#clientEnded())
      // Errors are handled by the "close" event that follows.
      .on("error", () => undefined)
      .on("close", () => this.#closed());
    this.#wait();
  }

  /** Whether a finite response is in progress. Event streams and tunnels do not count. */
  get isAnswering(): boolean {
    if (this.#stage === "ending") return !this.#client.writableFinished && !this.#client.destroyed;
    return this.#exchange !== null && !this.#exchange.isEndless;
  }

  /** Closes the connection after the current response. */
  close(): void {
    this.#isLast = true;
    if (this.#stage !== "waiting") return;
    this.#proxy.waiting.delete(this);
    this.#client.destroySoon();
  }

  #wait(): void {
    this.#stage = "waiting";
    this.#proxy.waiting.add(this);
    this.#deadline = performance.now() + SILENT_MS;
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
      else if (this.#stage === "passing") this.#deadline = performance.now() + SILENT_MS;
      else if (this.#stage === "waiting" && isFirst) this.#deadline = performance.now() + COMPLETE_WITHIN_MS;
    } catch (error) {
      this.refused(refusalOf(error));
    }
  }

  /** Called with the request line and headers. */
  head({ text }: Head): void {
    this.#proxy.waiting.delete(this);
    this.#stage = "passing";
    const { edges, sites } = this.#proxy;
    const head = acceptable(Buffer.from(text, "latin1"));
    const forSite = sites?.claim(head, this.#client.remoteAddress ?? "");
    this.#isVisitor = Boolean(forSite);
    this.#exchange = new Exchange(forSite ?? head, sites && forSite ? [sites.target] : edges(), this.#client, this);
    this.#exchange.start();
  }

  framing(text: string): void {
    this.body(Buffer.from(text, "latin1"));
  }

  body(bytes: Buffer): void {
    if (this.#exchange?.send(bytes) === false) this.#client.pause();
  }

  #requestCompleted(rest: Buffer): void {
    if (this.#stage === "skipping") return this.#next(rest);
    this.#deadline = Infinity;
    this.#early = rest.length > 0 ? [rest] : [];
    if (this.#exchange) this.#exchange.isRequestComplete = true;
  }

  drained(): void {
    if (!this.#early) this.#deadline = performance.now() + SILENT_MS;
    this.#client.resume();
  }

  tunnelled(): void {
    for (const bytes of this.#early ?? []) this.body(bytes);
    this.#early = null;
    this.#deadline = Infinity;
  }

  answered(isLast: boolean): void {
    this.#exchange = null;
    if (isLast) return this.#end();
    if (this.#early) return this.#next(Buffer.concat(this.#early));
    this.#stage = "skipping";
    this.#deadline = performance.now() + COMPLETE_WITHIN_MS;
    this.#client.resume();
  }

  #next(early: Buffer): void {
    this.#early = null;
    if (this.#isLast || !this.#requests.keepAlive) return this.#end();
    this.#wait();
    this.#client.resume();
    if (early.length > 0) this.#received(early);
  }

  refused(refusal: Refusal): void {
    const exchange = this.#exchange;
    this.#exchange = null;
    exchange?.abort();
    if (this.#stage === "skipping" || exchange?.isAnswering) return breakOff(this.#client);
    this.#client.write(refusal.toMessage(exchange?.isHead ?? false, this.#isVisitor));
    this.#end();
  }

  /**
   * A lingering close. It keeps discarding input, because a reset could destroy a response that the client has not
   * read.
   */
  #end(): void {
    this.#proxy.waiting.delete(this);
    this.#stage = "ending";
    this.#deadline = performance.now() + COMPLETE_WITHIN_MS;
    this.#client.end();
    this.#client.resume();
  }

  #clientEnded(): void {
    const exchange = this.#exchange;
    if (!exchange) this.#end();
    else if (exchange.isTunnel) exchange.end();
    else if (exchange.isAnswering || !exchange.isSafe) this.#client.destroy();
    else {
      // Usually the client is gone, but some, such as `nc -N`, half-close after the request and keep reading.
      this.#isLast = true;
      setTimeout(() => {
        if (this.#exchange && !exchange.isAnswering) this.#client.destroy();
      }, HALF_CLOSED_MS);
    }
  }

  #closed(): void {
    this.#proxy.waiting.delete(this);
    this.#exchange?.abort();
    this.#exchange = null;
  }

  /** Enforces timeouts. Called about once a second. */
  checkDeadline(now: number): void {
    if (now < this.#deadline) return;
    if (this.#stage === "waiting" && this.#requests.headBytes === 0) return this.close();
    // There is no timeout for a client that reads its response slowly.
    if (this.#client.writableLength > 0) return;
    if (this.#stage === "ending" || this.#stage === "skipping") return void this.#client.destroy();
    // Do not blame the client if the edge applies backpressure or the response has started.
    if (this.#client.isPaused() || this.#exchange?.isAnswering) return;
    this.refused(new Refusal(408, "request_timeout", "the request was not completed in time"));
  }
}

function lengthOf(pieces: readonly Buffer[]): number {
  return pieces.reduce((sum, { length }) => sum + length, 0);
}

function refusalOf(error: unknown): Refusal {
  if (!(error instanceof MalformedMessage)) {
    console.error(error);
    return new Refusal(500, "front_door_error", "internal error in the front door: see its log");
  }
  if (error.isHeadTooLarge) return new Refusal(431, "headers_too_large", error.message);
  return new Refusal(400, "malformed_request", `the request is not valid HTTP/1.1: ${error.message}`);
}
