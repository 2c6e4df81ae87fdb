/** Relays one request to an edge, and its response back to the client. */
import type { Socket } from "node:net";
import { breakOff } from "../../http/break-off.ts";
import type { Head, MessageReceiver } from "../../http/message-reader.ts";
import type { ConnectionUser, Edge, EdgeConnection } from "./edge.ts";
import { Refusal } from "./refusal.ts";

/** Safe methods (RFC 9110 §9.2.1), which can be retried. */
const SAFE: ReadonlySet<string> = new Set(["GET", "HEAD", "OPTIONS"]);
const SWITCHING_PROTOCOLS = 101;
const EVENT_STREAM = /\r\ncontent-type:[ \t]*text\/event-stream/i;

export interface ExchangeListener {
  /** The response is complete. If `isLast`, the client connection must be closed. */
  answered(isLast: boolean): void;
  /** The exchange failed before any response was sent to the client. */
  refused(refusal: Refusal): void;
  /** The write buffer to the edge has drained. */
  drained(): void;
  /** The connection was upgraded, so further bytes are not HTTP. */
  tunnelled(): void;
}

export class Exchange implements ConnectionUser, MessageReceiver {
  /** True after a 101 response, when further bytes are not HTTP. */
  isTunnel = false;
  /** True for an event stream or a tunnel, which never finishes on its own. */
  isEndless = false;
  /** The edge connection can be reused only if the whole request was sent. */
  isRequestComplete = false;
  /** True once the final (not an interim) response has started. */
  isAnswering = false;
  readonly isHead: boolean;
  /** True for GET, HEAD and OPTIONS. */
  readonly isSafe: boolean;
  readonly #client: Socket;
  readonly #listener: ExchangeListener;
  /** Edges that have not been tried yet. */
  #edges: readonly Edge[];
  #edge: Edge | null = null;
  /** Whether this exchange is counted in the edge's `inFlight`. */
  #isCounted = false;
  /** Null before the start and after the end. */
  #connection: EdgeConnection | null = null;
  #isConnected = false;
  /** The bytes sent so far, kept for a retry. Null once a retry is impossible. */
  #sent: Buffer[] | null;
  #mayRepeat: boolean;

  constructor(head: Buffer, edges: readonly Edge[], client: Socket, listener: ExchangeListener) {
    const method = head.toString("latin1", 0, head.indexOf(" "));
    this.isHead = method === "HEAD";
    this.isSafe = SAFE.has(method);
    this.#mayRepeat = this.isSafe;
    this.#sent = [head];
    this.#edges = edges;
    this.#client = client;
    this.#listener = listener;
  }

  /** Sends the request to the first edge that accepts the connection. */
  start(): void {
    const [edge, ...others] = this.#edges;
    this.#edges = others;
    if (edge) this.#connect(edge, true);
    else this.#listener.refused(new Refusal(503, "no_region", "no region is running: see `mpreg status`"));
  }

  #connect(edge: Edge, mayReuse: boolean): void {
    const connection = edge.connect(this, mayReuse);
    connection.answers.hasNoBody = this.isHead;
    edge.inFlight += 1;
    this.#isCounted = true;
    this.#edge = edge;
    this.#connection = connection;
    for (const piece of this.#sent ?? []) connection.socket.write(piece);
    this.#isConnected = false;
    if (!connection.socket.connecting) this.connected();
  }

  /** Once connected, the edge may execute the request, so only safe requests stay retryable. */
  connected(): void {
    this.#isConnected = true;
    if (!this.#mayRepeat) this.#sent = null;
  }

  /** Sends part of the request body. Returns false on backpressure, after which `drained` is called. */
  send(piece: Buffer): boolean {
    if (this.#isConnected) this.#sent = null;
    this.#sent?.push(piece);
    return this.#connection?.socket.write(piece) ?? true;
  }

  drained(): void {
    this.#listener.drained();
  }

  /** Resumes reading from the edge after the write buffer to the client has drained. */
  resume(): void {
    this.#connection?.socket.resume();
  }

  received(bytes: Buffer): void {
    const connection = this.#connection;
    if (!connection) return;
    this.#sent = null;
    let rest: Buffer | null = bytes;
    try {
      while (rest && rest.length > 0 && !this.isTunnel) {
        this.#client.cork();
        rest = connection.answers.read(rest, this);
        this.#client.uncork();
        // Keep reading after an interim response such as 100 Continue.
        if (rest && this.isAnswering && !this.isTunnel) return this.#answered(connection, rest.length === 0);
      }
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      return this.#refuse("invalid_answer", `returned an invalid response: ${reason}`);
    }
    if (rest && rest.length > 0) this.body(rest);
  }

  /** Called with the response's status line and headers. */
  head({ status, text }: Head): void {
    this.isTunnel = status === SWITCHING_PROTOCOLS;
    this.isAnswering = this.isTunnel || status >= 200;
    if (this.isTunnel || EVENT_STREAM.test(text)) {
      this.isEndless = true;
      this.#uncount();
    }
    this.framing(text);
    if (this.isTunnel) this.#listener.tunnelled();
  }

  framing(text: string): void {
    this.body(Buffer.from(text, "latin1"));
  }

  body(bytes: Buffer): void {
    if (!this.#client.write(bytes)) this.#connection?.socket.pause();
  }

  #answered(connection: EdgeConnection, isExact: boolean): void {
    const { keepAlive } = connection.answers;
    this.#release();
    if (keepAlive && isExact && this.isRequestComplete) this.#edge?.keep(connection);
    else connection.socket.destroy();
    this.#listener.answered(!keepAlive);
  }

  closed(hadError: boolean): void {
    const { answers } = this.#release() ?? {};
    if (!hadError && (this.isTunnel || answers?.endsWithConnection)) this.#listener.answered(true);
    else if (this.isAnswering) breakOff(this.#client);
    else if (this.#sent && this.#edge) this.#repeat(this.#edge);
    else this.#refuse("region_ended", "closed the connection without a response, and may have processed the request");
  }

  #repeat(edge: Edge): void {
    if (this.#isConnected) {
      // The edge probably closed an idle connection. Retry only once, in case the request itself crashes edges.
      this.#mayRepeat = false;
      this.#connect(edge, false);
    } else {
      edge.seen = "silent";
      this.start();
    }
  }

  /** Propagates the client's half-close to the edge. */
  end(): void {
    this.#connection?.socket.end();
  }

  /** Resets the edge connection, which makes the edge cancel its work immediately. */
  abort(): void {
    const connection = this.#release();
    if (connection) breakOff(connection.socket);
  }

  #refuse(code: string, what: string): void {
    this.abort();
    if (this.isAnswering) breakOff(this.#client);
    else this.#listener.refused(new Refusal(502, code, `${this.#edge?.region} ${what}`));
  }

  #release(): EdgeConnection | null {
    const connection = this.#connection;
    if (connection) connection.user = null;
    this.#connection = null;
    this.#uncount();
    return connection;
  }

  #uncount(): void {
    if (this.#edge && this.#isCounted) this.#edge.inFlight -= 1;
    this.#isCounted = false;
  }
}
