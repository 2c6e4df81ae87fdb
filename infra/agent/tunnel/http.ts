/** Sends a request from the tunnel to an endpoint. undici's lowest level needs much less CPU time than `node:http`. */
import { Readable } from "node:stream";
import { buildConnector, type Dispatcher, Pool } from "undici";
import type { RequestHead } from "../../../lib/tunnel/protocol.ts";
import type { Stream } from "../../../lib/tunnel/stream.ts";
import { CONNECT_WITHIN_MS, type Endpoint, requestHeaders, responseHead, serverNameOf } from "./endpoint.ts";
import { Valve } from "./valve.ts";

/** The same as workerd accepts. */
const MAX_HEADER_BYTES = 128 * 1_024;
const pools = new WeakMap<Endpoint, Pool>();

/** Idle connections close by themselves, and do not keep the process alive. */
function poolOf(endpoint: Endpoint): Pool {
  const known = pools.get(endpoint);
  if (known) return known;
  const connect = buildConnector({ timeout: CONNECT_WITHIN_MS });
  const servername = serverNameOf(endpoint);
  const pool = new Pool(endpoint.url.origin, {
    connect: (options, done) =>
      connect({ ...options, servername }, (...result) => {
        if (result[1]) new Valve(result[1]);
        done(...result);
      }),
    maxHeaderSize: MAX_HEADER_BYTES,
    // The site's rules decide how long a response may take.
    headersTimeout: 0,
    bodyTimeout: 0,
  });
  pools.set(endpoint, pool);
  return pool;
}

export function forwardRequest(stream: Stream, head: RequestHead, endpoint: Endpoint): void {
  const { method, path, kind } = head;
  const body = kind === "body" ? (stream.rest() ?? Readable.from(stream, { objectMode: false })) : null;
  // The upload can fail after undici has stopped listening to it.
  if (body instanceof Readable) body.on("error", () => undefined);
  const request = { method, path, headers: requestHeaders(head, endpoint), body, servername: endpoint.url.hostname };
  poolOf(endpoint).dispatch(request, new Relay(stream, head, endpoint));
}

/** Passes the response to the stream, and pauses the endpoint's connection while the visitor is behind. */
class Relay implements Dispatcher.DispatchHandler {
  readonly #stream: Stream;
  readonly #asked: RequestHead;
  readonly #endpoint: Endpoint;
  #valve: Valve | undefined;
  #isSent = false;

  constructor(stream: Stream, asked: RequestHead, endpoint: Endpoint) {
    this.#stream = stream;
    this.#asked = asked;
    this.#endpoint = endpoint;
  }

  /** Called just before the request is written. */
  onConnect(abort: (error?: Error) => void): void {
    this.#isSent = true;
    if (this.#stream.isClosed) abort();
    else this.#stream.onFailure = abort;
  }

  onHeaders(status: number, raw: Buffer[]): boolean {
    const headers = raw.map((bytes) => bytes.toString("latin1"));
    this.#valve = Valve.current;
    if (status >= 200) this.#stream.respond(responseHead(status, headers, this.#asked, this.#endpoint));
    return true;
  }

  onData(bytes: Buffer): boolean {
    this.#stream.write(bytes);
    if (this.#stream.backlog === 0) return true;
    const open = (): void => this.#valve?.open(this);
    this.#valve?.close(this);
    this.#stream.drained().then(open, open);
    return true;
  }

  onComplete(): void {
    this.#stream.onFailure = null;
    // undici takes a reset for the end of a body that has no length.
    if (this.#valve?.hasLostBytes) this.#stream.reset();
    else void this.#stream.finish();
    this.#valve?.open(this);
  }

  onError(error: Error): void {
    // One visitor's invalid request must not make the cluster look dead.
    const isInvalid = (error as { code?: string }).code === "UND_ERR_INVALID_ARG";
    this.#stream.reset(this.#isSent || isInvalid ? "broken" : "refused");
  }
}
