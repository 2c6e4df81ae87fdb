/** Sends requests to the preferred edge, with retries and failover to the other edges. */

import { linkAbort, unlinkAfter } from "./abort-link.ts";
import { problemOf, UnreachableError } from "./errors.ts";
import { isGroupWrite, isTransient, mayRepeat, outcomeUnknown, type Sent, waitBefore, wasNotSent } from "./retry.ts";
import { steadyNow } from "./steady-clock.ts";
import { ANSWER_WITHIN_MS, uploadMs } from "./timeouts.ts";
import { EdgeSession, suitsSession, TRANSPORTS, type Transport } from "./transport.ts";
import { fetchAsMpreg } from "./user-agent.ts";

type Token = string | null | undefined;

export interface EdgesOptions {
  /** Base URLs of edges, the preferred first. */
  readonly edges: readonly string[];
  /** A bearer token, or a function that returns the current one. */
  readonly token?: Token | (() => Token | Promise<Token>);
  /**
   * Timeout per attempt, excluding upload time. Default: 15 s, or 130 s for proxied requests, because the edge may try
   * several clusters.
   */
  readonly timeoutMs?: number;
  /** Maximum attempts per request. Default: 4. */
  readonly attempts?: number;
}

export interface SendOptions {
  /** Timeout to use if `EdgesOptions.timeoutMs` is not set. */
  readonly withinMs?: number;
  /** If true, the timeout ends when the response headers arrive, and the body is not buffered. */
  readonly isStream?: boolean;
  /** Return 429 and 5xx responses without retrying. Used for proxied requests, whose status comes from the service. */
  readonly anyAnswer?: boolean;
}

type Outcome =
  | { readonly kind: "answered"; readonly response: Response }
  | { readonly kind: "silent"; readonly error: unknown };

/** Time after a failover until the preferred edge is tried again. */
const BACK_AFTER_MS = 30_000;

export class Edges {
  readonly #edges: readonly string[];
  readonly #o: EdgesOptions;
  readonly #sessions: readonly EdgeSession[];
  readonly #transport: Transport;
  #first = 0;
  #since = 0;

  constructor(options: EdgesOptions, transport: Transport = "http") {
    if (options.edges.length === 0) throw new TypeError("name at least one edge");
    for (const url of options.edges)
      if (!URL.canParse(url) || !/^https?:/i.test(url)) throw new TypeError(`${url} is not an http or https URL`);
    if (!TRANSPORTS.includes(transport))
      throw new TypeError(`transport is "${transport}", expected one of ${TRANSPORTS.join(", ")}`);
    this.#edges = options.edges.map((url) => url.replace(/\/+$/, ""));
    this.#sessions = this.#edges.map((url, edge) => new EdgeSession(url, transport, () => this.#failOver(edge)));
    this.#transport = transport;
    this.#o = options;
  }

  /**
   * Retries transient errors and returns the last response, whatever its status. Throws `UnreachableError`, or the
   * abort reason of `signal`.
   */
  async send(path: string, init: RequestInit = {}, options: SendOptions = {}): Promise<Response> {
    const headers = new Headers(init.headers);
    const { method = "GET", body = null } = init;
    const sent: Sent = { method: method.toUpperCase(), path, headers, body };
    const { attempts = 4 } = this.#o;
    const isWrite = isGroupWrite(sent);
    const mayRetry = attempts > 1 || this.#transport !== "http";
    if (isWrite && mayRetry && !headers.has("idempotency-key")) headers.set("idempotency-key", crypto.randomUUID());
    for (let attempt = 1; ; attempt++) {
      const edge = this.#preferred();
      // Retries use HTTP, because the session's hub may be the cause of the failure.
      const session = attempt === 1 && suitsSession(this.#transport, sent, init) ? this.#sessions[edge] : undefined;
      const outcome = await this.#attempt(edge, session, sent, init, options);
      const isDone = outcome.kind === "answered" && !(await this.#isTransient(outcome.response, options));
      const isRepeatable = mayRepeat(sent) || (outcome.kind === "silent" && wasNotSent(outcome.error));
      const wait = isDone || attempt >= attempts || !isRepeatable ? null : this.#waitAfter(outcome, attempt);
      // Fail over after the last attempt too, so that the next request tries another edge.
      if (outcome.kind === "silent" || (!isDone && outcome.response.status !== 429)) this.#failOver(edge);
      if (wait === null) {
        if (outcome.kind === "silent") throw new UnreachableError(this.#edges, outcome.error);
        const isUnknown = isWrite && sent.isInDoubt && !isDone;
        return isUnknown ? outcomeUnknown(sent, await problemOf(outcome.response)) : outcome.response;
      }
      sent.isInDoubt ||= leavesDoubt(outcome);
      await paused(wait, init.signal ?? null);
    }
  }

  /** Delay before the next attempt. Back-off starts only after every edge has been tried. */
  #waitAfter(outcome: Outcome, attempt: number): number | null {
    const response = outcome.kind === "answered" ? outcome.response : null;
    if (attempt < this.#edges.length && response?.status !== 429) return 0;
    const round = Math.floor(attempt / this.#edges.length);
    return waitBefore(round, response?.headers.get("retry-after") ?? null, Math.random);
  }

  async #attempt(
    edge: number,
    session: EdgeSession | undefined,
    sent: Sent,
    init: RequestInit,
    options: SendOptions,
  ): Promise<Outcome> {
    const { token = null, timeoutMs = options.withinMs ?? ANSWER_WITHIN_MS } = this.#o;
    const { signal } = init;
    const authorization =
      sent.headers.get("authorization") ?? bearer(typeof token === "function" ? await token() : token);
    const late = new AbortController();
    const giveUp = (): void => late.abort(new DOMException("no answer in time", "TimeoutError"));
    const uploadingMs = uploadMs(sent.body);
    const clock = uploadingMs === null ? undefined : setTimeout(giveUp, timeoutMs + uploadingMs);
    const unlink = signal && linkAbort(signal, late);
    let streaming: ReadableStream | null = null;
    try {
      const answer = session && (await session.send(sent, authorization, timeoutMs + (uploadingMs ?? 0), late.signal));
      if (answer && options.isStream) streaming = answer.body;
      if (answer) return { kind: "answered", response: answer };
      const headers = new Headers(sent.headers);
      if (authorization !== undefined) headers.set("authorization", authorization);
      // A session that fell silent has moved the preference to the next edge.
      const url = this.#edges[session ? this.#preferred() : edge];
      const response = await fetchAsMpreg(`${url}${sent.path}`, {
        ...init,
        method: sent.method,
        headers,
        signal: late.signal,
        // Node requires `duplex` for a streaming body.
        ...(sent.body instanceof ReadableStream && { duplex: "half" }),
      });
      session?.observe(response);
      if (options.isStream) {
        streaming = response.body;
        return { kind: "answered", response };
      }
      const whole = response.body === null ? null : await response.arrayBuffer();
      return { kind: "answered", response: new Response(whole, response) };
    } catch (error) {
      signal?.throwIfAborted();
      if (late.signal.aborted) session?.abandon();
      return { kind: "silent", error };
    } finally {
      clearTimeout(clock);
      if (unlink) unlinkAfter(streaming, unlink);
    }
  }

  async #isTransient(response: Response, { anyAnswer = false }: SendOptions): Promise<boolean> {
    if (response.status < 429 || anyAnswer) return false;
    return isTransient(await problemOf(response.clone()));
  }

  #preferred(): number {
    if (this.#first !== 0 && steadyNow() - this.#since > BACK_AFTER_MS) this.#first = 0;
    return this.#first;
  }

  /** Fails over to the next edge, unless a concurrent request already has. */
  #failOver(edge: number): void {
    if (this.#first !== edge) return;
    this.#first = (edge + 1) % this.#edges.length;
    this.#since = steadyNow();
  }
}

function bearer(token: Token): string | undefined {
  return token ? `Bearer ${token}`.trim() : undefined;
}

/** A gateway answers 502 or 504 after it may have passed the request on. */
function leavesDoubt(outcome: Outcome): boolean {
  return outcome.kind === "silent" ? !wasNotSent(outcome.error) : [502, 504].includes(outcome.response.status);
}

function paused(ms: number, signal: AbortSignal | null): Promise<void> {
  return new Promise((resolve, reject) => {
    const clock = setTimeout(done, ms);
    const aborted = (): void => {
      clearTimeout(clock);
      reject(signal?.reason);
    };
    signal?.addEventListener("abort", aborted, { once: true });
    function done(): void {
      signal?.removeEventListener("abort", aborted);
      resolve();
    }
  });
}
