/** Sends requests to the preferred edge, with retries and failover to the other edges. */

import { BoundedMap } from "../hub-core/base/bounded-map.ts";
import { Budget, RETRIES, RETRIES_PER_REQUEST } from "../hub-core/base/load/budget.ts";
import { OVERLOADED } from "../hub-core/base/load/priorities.ts";
import { randomUuid } from "../lib/http/random-ids.ts";
import { UNCACHED } from "../lib/http/uncached.ts";
import { ADDRESSED, isUrgent } from "../lib/http/urgent-calls.ts";
import { isFaultOfEdge, ORIGIN_TIMEOUT, UNSENT } from "../lib/proxy/ending.ts";
import { pause, within } from "../lib/waits.ts";
import { linkAbort, unlinkAfter } from "./abort-link.ts";
import { reportStoppedTasks } from "./background.ts";
import type { CallerOptions, Edge, Token } from "./edge-options.ts";
import { isRefusedToken, NOT_RUNNING, problemOf, reasonOf, UnreachableError } from "./errors.ts";
import { hedge } from "./hedge.ts";
import {
  isChange,
  isClusterChange,
  isGatewayError,
  isGroupWrite,
  isRead,
  isRenewal,
  isTransient,
  mayRepeat,
  outcomeUnknown,
  type Sent,
  waitBefore,
  wasNotApplied,
  wasNotSent,
} from "./retry.ts";
import { IS_BROWSER, IS_WORKER } from "./runtime.ts";
import { steadyNow } from "./steady-clock.ts";
import { ANSWER_WITHIN_MS, TEST_EDGE_AFTER_MS, uploadMs } from "./timeouts.ts";
import type { EdgeSession } from "./transport.ts";

export interface SendOptions {
  /** Timeout to use if `CallerOptions.timeoutMs` is not set. */
  readonly withinMs?: number;
  /** If true, the timeout ends when the response headers arrive, and the body is not buffered. */
  readonly isStream?: boolean;
  /** The request goes to a service, whose responses are returned whatever their status. */
  readonly isProxied?: boolean;
  readonly isForwarded?: Sent["isForwarded"];
  /** Sends the token as `x-mpreg-authorization`, so that `authorization` can be the service's. */
  readonly separatesToken?: boolean;
  /** Gives a streamed body for another attempt, or null if that is impossible. */
  readonly bodyAgain?: (() => Promise<Blob | null>) | undefined;
  /** Makes a single attempt at the edge with this index, whichever is preferred. */
  readonly only?: number | undefined;
  /** The TTL of the lease that depends on this request. Several edges may then get the request at the same time. */
  readonly ttlMs?: number;
}

type Outcome =
  { readonly kind: "answered"; readonly response: Response } | { readonly kind: "silent"; readonly error: unknown };

/** `gateway` is the error page of a gateway in front of the edge, for a request that a service may have got. */
type Failure = "gateway" | "unsent" | "overloaded" | "limited" | "cut-off" | "failed";

/** Time after a failover until the preferred edges are probed, and between probes. */
const BACK_AFTER_MS = 30_000;
const PROBE_WITHIN_MS = 2_000;
/** A probe that has no outcome by then has ended with the request of a Worker. */
const PROBE_LOST_MS = 5_000;
/** An edge counts as alive for this long after an answer. */
const ALIVE_MS = 1_000;
const GATEWAY_TIMEOUTS = [504, ORIGIN_TIMEOUT];
const NEEDS_TOKEN = /^\/api\/(?!route)/;
const GRANT = /^\/api\/(?:leases|clusters)$/;
const RENEWED = /^\/api\/(?:leases|clusters)\/([^/?]+)/;
const GRANTED = /"(?:lease|cluster)_id":"([^"]+)"/;
/** A group has at most this many leases. */
const REMEMBERED_TTLS = 4_096;
/** Assumed for a renewal until an answer has named its TTL. It is the shortest that Consul allows for a session. */
const UNKNOWN_TTL_MS = 10_000;

/** Numbers the bindings and `fetch` functions, so that they can be part of a text. */
const numbers = new WeakMap<object, number>();
let lastNumber = 0;

export class Failover {
  readonly names: readonly string[];
  readonly #edges: readonly Edge[];
  readonly #o: CallerOptions;
  readonly #sessions: readonly (EdgeSession | undefined)[];
  readonly #retries = new Budget(RETRIES);
  readonly #origins = new WeakMap<Response, number>();
  /** By the id of a lease or a cluster. */
  readonly #ttlsMs = new BoundedMap<string, number>(REMEMBERED_TTLS);
  #first = 0;
  #probeAt = 0;
  #aliveUntil = 0;
  #wasAccepted = false;

  constructor(
    options: CallerOptions,
    edges: readonly Edge[],
    sessionWith?: (edge: Edge, fellSilent: () => void) => EdgeSession | undefined,
  ) {
    this.names = edges.map(({ name }) => name);
    this.#edges = edges;
    this.#sessions = edges.map((edge, index) => sessionWith?.(edge, () => this.#failOver(index)));
    this.#o = options;
    for (const { through } of edges) if (through && !numbers.has(through)) numbers.set(through, ++lastNumber);
  }

  get count(): number {
    return this.#edges.length;
  }

  /** The index of the edge that sent a streaming response. */
  edgeOf(response: Response): number | undefined {
    return this.#origins.get(response);
  }

  urlOf(response: Response): string {
    return this.#edge(this.edgeOf(response) ?? 0).url;
  }

  get isBound(): boolean {
    return this.#edge(0).isBinding;
  }

  get hasTokenFunction(): boolean {
    return typeof this.#o.token === "function";
  }

  /** Sends a request to another server than an edge, without the token. */
  fetchElsewhere(url: string, init: RequestInit): Promise<Response> {
    return this.isBound ? fetch(url, init) : this.#edge(0).fetch(url, init);
  }

  /** A text that two clients share only if the edges cannot tell them apart. */
  async caller(signal?: AbortSignal): Promise<string> {
    const edges = this.#edges.map(({ url, through }) => [url, through && numbers.get(through)]);
    return `${edges} ${await this.#authorization(signal, this.#o.timeoutMs ?? ANSWER_WITHIN_MS)}`;
  }

  /** Whether the error is the refusal of a token that may merely be renewed late. */
  awaitsToken(error: unknown): boolean {
    return isRefusedToken(error) && this.#wasAccepted && this.hasTokenFunction;
  }

  /** Fails over from edges that do not answer, before a request that cannot be repeated. */
  async skipDead(signal?: AbortSignal | null): Promise<void> {
    for (let left = this.count - 1; left > 0 && steadyNow() >= this.#aliveUntil; left--) {
      const edge = this.#first;
      if (isAlive(await this.#askHealth(edge, signal))) return;
      this.#failOver(edge);
    }
  }

  /**
   * Retries transient errors and returns the last response, whatever its status. Throws `UnreachableError`, or the
   * abort reason of `signal`.
   */
  async send(path: string, init: RequestInit = {}, options: SendOptions = {}): Promise<Response> {
    reportStoppedTasks();
    const headers = new Headers(init.headers);
    const { method = "GET", body = null } = init;
    const sent: Sent = { method: method.toUpperCase(), path, headers, body, isForwarded: options.isForwarded };
    const attempts = options.only === undefined ? (this.#o.attempts ?? 4) : 1;
    const mayRetry = attempts > 1 || this.#sessions[0] !== undefined || options.ttlMs !== undefined;
    if (isGroupWrite(sent) && mayRetry && !headers.has("idempotency-key")) headers.set("idempotency-key", randomUuid());
    this.#retries.earn(RETRIES_PER_REQUEST);
    if (options.ttlMs !== undefined) return this.#sendHedged(sent, init, attempts, options.ttlMs, true);
    if (isRenewal(sent) && mayRepeat(sent)) {
      const id = renewedId(path);
      const ttlMs = this.#ttlsMs.get(id ?? "") ?? UNKNOWN_TTL_MS;
      return this.#noteTtl(await this.#sendHedged(sent, init, attempts, ttlMs), id);
    }
    const response = await this.#sendInTurn(sent, init, attempts, options);
    return sent.method === "POST" && GRANT.test(path) ? this.#noteTtl(response) : response;
  }

  /** A program that renews through `call` names no TTL, so it is taken from the answers. */
  async #noteTtl(response: Response, renewed?: string): Promise<Response> {
    const text = await response.clone().text();
    const id = renewed ?? GRANTED.exec(text)?.[1];
    const ttlMs = Number(/"ttl_ms":(\d+)/.exec(text)?.[1]);
    if (id !== undefined && ttlMs > 0) this.#ttlsMs.renew(id, ttlMs);
    return response;
  }

  async #sendHedged(
    sent: Sent,
    init: RequestInit,
    attempts: number,
    ttlMs: number,
    retriesToken = false,
  ): Promise<Response> {
    const first = this.#preferred();
    const order = this.#edges.map((_, i) => (first + i) % this.#edges.length);
    const session = this.#sessions[first]?.suits(sent, init) ? this.#sessions[first] : undefined;
    let firstFailure: Failure | null = null;
    let answer: Response | undefined;
    const attempt = async (edge: number, withinMs: number, signal: AbortSignal) => {
      const via = edge === first && firstFailure === null ? session : undefined;
      const outcome = await this.#attempt(edge, via, sent, { ...init, signal }, { withinMs, ttlMs, retriesToken });
      const response = outcome.kind === "answered" ? outcome.response : undefined;
      const failure =
        (await failureOf(sent, outcome, {})) ?? (response && order.length > 1 ? await flawOf(sent, response) : null);
      if (edge === first) firstFailure = failure;
      if (response && (response.ok || !answer?.ok)) answer = response;
      return { edge, outcome, isDone: failure === null, isBusy: !isOutage(failure) };
    };
    const { edge, outcome, isDone } = await hedge({ ttlMs, order, attempts, signal: init.signal, attempt });
    if (isDone && edge !== first && (firstFailure === null || isOutage(firstFailure))) {
      this.#failOver(first, edge);
      // The other requests of a silent session then move too.
      if (firstFailure === null) session?.abandon();
    }
    if (answer && !isDone) return answer;
    if (outcome.kind === "silent") throw new UnreachableError(this.names, outcome.error);
    return outcome.response;
  }

  async #sendInTurn(sent: Sent, init: RequestInit, attempts: number, options: SendOptions): Promise<Response> {
    const isWrite = isGroupWrite(sent);
    let mayUseSession = this.#sessions[0]?.suits(sent, init);
    for (let attempt = 1, skipped = 0; ; attempt++) {
      const edge = options.only ?? (this.#preferred() + skipped) % this.#edges.length;
      const session = mayUseSession ? this.#sessions[edge] : undefined;
      const outcome = await this.#attempt(edge, session, sent, init, options);
      const isProblem = outcome.kind === "answered" && outcome.response.status >= 429 && !options.isProxied;
      const problem = isProblem ? await problemOf(outcome.response.clone()) : null;
      // A removed region refuses for good, but another edge does not.
      const isRemoved = problem?.code === "region_removed" && this.count > 1;
      const failure = isRemoved ? "failed" : await failureOf(sent, outcome, options);
      // A gateway has ended a slow request before a working edge did. The service would only get it again.
      const mayBeSlow = failure !== null && options.isProxied && outcome.kind === "answered";
      if (mayBeSlow && GATEWAY_TIMEOUTS.includes(outcome.response.status))
        if (isAlive(await this.#askHealth(edge, init.signal))) return outcome.response;
      // `fetch` follows a service's redirect, so the connection that failed may not be the one to the edge.
      const mayBeRedirected =
        outcome.kind === "silent" && failure === "unsent" && options.isProxied && init.redirect !== "manual";
      if (mayBeRedirected && !mayRepeat(sent) && (await this.#askHealth(edge, init.signal)).kind === "answered")
        throw new UnreachableError(this.names, outcome.error);
      const isDone = failure === null;
      // Other retries use HTTP, because the session's hub may be the cause of the failure.
      mayUseSession &&= failure === "overloaded" || failure === "limited";
      const wasRefused =
        failure === "unsent" || failure === "overloaded" || (problem !== null && wasNotApplied(problem));
      if (wasRefused && sent.body instanceof ReadableStream) sent.body = (await options.bodyAgain?.()) ?? sent.body;
      const isSpent = sent.body instanceof ReadableStream && (sent.body.locked || outcome.kind === "answered");
      const isRepeatable =
        failure === "gateway"
          ? isRead(sent.method) && mayRepeat(sent) && attempt < this.#edges.length
          : mayRepeat(sent) || (wasRefused && !isSpent);
      const mayGoOn = !isDone && attempt < attempts && isRepeatable && this.#affords(sent, failure, attempt);
      const wait = mayGoOn ? this.#waitAfter(outcome, attempt) : null;
      // Only the retries leave an overloaded edge. If all its clients moved on, they would overload the next one.
      if (failure === "overloaded" || (skipped > 0 && failure !== "limited")) skipped += 1;
      // Fail over after the last attempt too, so that the next request tries another edge.
      else if (!isDone && failure !== "limited") this.#failOver(edge);
      if (wait === null) {
        if (outcome.kind === "silent") throw new UnreachableError(this.names, outcome.error);
        const isUnknown = sent.isInDoubt && (isWrite ? !isDone : failure === "overloaded" && isChange(sent));
        const isFalseRefusal = sent.isInDoubt && isClusterChange(sent) && isRefusal(outcome.response.status);
        return isUnknown || isFalseRefusal ? outcomeUnknown(sent, await problemOf(outcome.response)) : outcome.response;
      }
      sent.isInDoubt ||= failure !== "unsent" && leavesDoubt(outcome);
      sent.isInDoubt ||=
        isClusterChange(sent) && outcome.kind === "answered" && (await wasUnanswered(outcome.response));
      if (!(await pause(wait, init.signal ?? undefined))) throw init.signal?.reason;
    }
  }

  /**
   * Retries that add to a federation's load are limited to a share of the requests (LOAD-6). Failing over is free, and
   * so is anything that keeps a cluster or a lease alive.
   */
  #affords({ method, path }: Sent, failure: Failure, attempt: number): boolean {
    if (failure === "unsent" || failure === "gateway" || (failure === "failed" && attempt < this.#edges.length))
      return true;
    return isUrgent(method, path.replace(ADDRESSED, "").replace(/\?.*/, "")) || this.#retries.take(steadyNow());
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
    options: SendOptions & { readonly retriesToken?: boolean },
  ): Promise<Outcome> {
    const { withinMs = ANSWER_WITHIN_MS, ttlMs } = options;
    const { token, timeoutMs: chosenMs = withinMs } = this.#o;
    const timeoutMs = ttlMs === undefined ? chosenMs : Math.min(chosenMs, withinMs);
    const { signal } = init;
    const tokenHeader = options.separatesToken ? "x-mpreg-authorization" : "authorization";
    let authorization = sent.headers.get(tokenHeader) ?? undefined;
    try {
      authorization ??= typeof token === "function" ? await this.#authorization(signal, timeoutMs) : bearer(token);
    } catch (cause) {
      // A lease and a waiter must outlast a source of tokens that fails or hangs, as they outlast an edge.
      if (signal?.aborted || !options.retriesToken || typeof token !== "function") throw cause;
      return { kind: "silent", error: new Error(`the token function failed: ${reasonOf(cause)}`) };
    }
    const late = new AbortController();
    const uploadingMs = uploadMs(sent.body, sent.headers.get("content-length"));
    let clock: ReturnType<typeof setTimeout> | undefined;
    let isOver = false;
    const giveUp = (): void => late.abort(new DOMException("no answer in time", "TimeoutError"));
    // A binding cannot fall silent, and its test would wait among the Worker's six connections.
    const testsEdge = options.isProxied && this.#o.timeoutMs === undefined && !this.#edge(edge).isBinding;
    const wait = (waitedMs: number, limitMs: number): void => {
      const untilMs = Math.min(limitMs, testsEdge ? Math.max(TEST_EDGE_AFTER_MS, 2 * waitedMs) : Infinity);
      const test = async (): Promise<void> => {
        const health = await this.#askHealth(edge, null, ANSWER_WITHIN_MS).catch(() => null);
        if (isOver) return;
        if (health?.kind === "silent") giveUp();
        else wait(untilMs, limitMs);
      };
      clock = setTimeout(untilMs < limitMs ? test : giveUp, untilMs - waitedMs);
    };
    const startClock = (extraMs: number | null): void => {
      // A longer timer would fire at once.
      if (!isOver && extraMs !== null && timeoutMs + extraMs < 2 ** 31) wait(0, timeoutMs + extraMs);
    };
    startClock(uploadingMs);
    if (uploadingMs === null) void options.bodyAgain?.().then((whole) => whole && startClock(uploadMs(whole)));
    const unlink = signal && linkAbort(signal, late);
    let streaming: ReadableStream | null = null;
    try {
      const answer = session && (await session.send(sent, authorization, timeoutMs + (uploadingMs ?? 0), late.signal));
      if (answer && options.isStream) {
        streaming = answer.body;
        this.#origins.set(answer, edge);
      }
      if (answer?.ok) this.#wasAccepted ||= NEEDS_TOKEN.test(sent.path);
      if (answer) return { kind: "answered", response: answer };
      let { headers } = sent;
      if (authorization !== undefined) {
        headers = new Headers(headers);
        headers.set(tokenHeader, authorization);
      }
      // A session that fell silent has moved the preference to the next edge.
      const used = options.only ?? (session ? this.#preferred() : edge);
      const { url, fetch } = this.#edge(used);
      const response = await fetch(url + sent.path, {
        // On the way to an edge on the user's own servers, the Worker's zone would cache a proxied file.
        ...(IS_WORKER && !this.isBound && { cf: UNCACHED }),
        ...init,
        ...(sent.body !== null && { body: sent.body as BodyInit }),
        method: sent.method,
        headers,
        signal: late.signal,
        // Node requires `duplex` for a streaming body.
        ...(sent.body instanceof ReadableStream && { duplex: "half" }),
      });
      session?.observe(response);
      this.#wasAccepted ||= response.ok && NEEDS_TOKEN.test(sent.path);
      if (used === this.#first && response.status < 500) this.#aliveUntil = steadyNow() + ALIVE_MS;
      if (options.isStream) {
        streaming = response.body;
        this.#origins.set(response, used);
        return { kind: "answered", response };
      }
      const whole = await response.arrayBuffer();
      // Browsers give a 204 an empty body, but refuse to construct such a response.
      return { kind: "answered", response: new Response(whole.byteLength > 0 ? whole : null, response) };
    } catch (error) {
      signal?.throwIfAborted();
      if (late.signal.aborted) session?.abandon();
      return { kind: "silent", error };
    } finally {
      isOver = true;
      clearTimeout(clock);
      if (unlink) unlinkAfter(streaming, unlink);
    }
  }

  async #authorization(signal: AbortSignal | null | undefined, timeoutMs: number): Promise<string | undefined> {
    const { token } = this.#o;
    const given = typeof token === "function" ? token() : token;
    if (given === null || typeof given !== "object") return bearer(given);
    const arrived = await within(timeoutMs, Promise.all([given]), signal ?? undefined);
    signal?.throwIfAborted();
    if (arrived === null) throw new Error(`no token has arrived within ${Math.round(timeoutMs)} ms`);
    return bearer(arrived[0]);
  }

  #edge(index: number): Edge {
    return this.#edges[index] as Edge;
  }

  #preferred(): number {
    if (this.#first !== 0 && steadyNow() > this.#probeAt) {
      this.#probeAt = steadyNow() + PROBE_LOST_MS;
      for (let edge = 0; edge < this.#first; edge++) void this.#probe(edge).catch(() => undefined);
    }
    return this.#first;
  }

  /** Returns to an edge only after it has answered a request on which nothing depends (CLIENT-1). */
  async #probe(edge: number): Promise<void> {
    const outcome = await this.#askHealth(edge);
    this.#probeAt = steadyNow() + BACK_AFTER_MS;
    if (isAlive(outcome)) this.#first = Math.min(this.#first, edge);
  }

  #askHealth(edge: number, signal: AbortSignal | null = null, withinMs = PROBE_WITHIN_MS): Promise<Outcome> {
    const sent = { method: "GET", path: "/health", headers: new Headers(), body: null };
    return this.#attempt(edge, undefined, sent, { signal }, { withinMs });
  }

  /** Fails over to the next edge, unless a concurrent request already has. */
  #failOver(edge: number, to = (edge + 1) % this.#edges.length): void {
    if (this.#first !== edge) return;
    this.#first = to;
    this.#probeAt = steadyNow() + BACK_AFTER_MS;
    this.#aliveUntil = 0;
  }
}

/** Undefined for a session of Consul. Ids are ASCII, and a caller may or may not have escaped their punctuation. */
function renewedId(path: string): string | undefined {
  return RENEWED.exec(path)?.[1]?.replace(/%[2-7][\da-f]/gi, decodeURIComponent);
}

/** Returns null for a response that a retry would not change. */
async function failureOf(
  { method, path }: Sent,
  outcome: Outcome,
  { isProxied }: SendOptions,
): Promise<Failure | null> {
  if (outcome.kind === "silent") return wasNotSent(outcome.error) ? "unsent" : "failed";
  if (outcome.response.status < 429) return null;
  if (isProxied) return refusalOf(method, outcome.response);
  const problem = await problemOf(outcome.response.clone());
  if (!isTransient(problem)) return isGatewayError(path, problem) ? "failed" : null;
  if (problem.status === 429) return "limited";
  return problem.code === OVERLOADED ? "overloaded" : "failed";
}

/** Null for the response of a service. An edge names its attempts if any cluster may have got the request. */
async function refusalOf(method: string, response: Response): Promise<Failure | null> {
  const { status, headers, redirected } = response;
  // A browser hides that header unless the service exposes it.
  if (headers.has("x-mpreg-attempts") || redirected || IS_BROWSER) return null;
  if (UNSENT.has(status)) return "unsent";
  if (status >= 520 && isRead(method)) return "failed";
  if (status >= 500 && !headers.get("content-type")?.includes("problem+json"))
    return status === 503 && NOT_RUNNING.test(await response.clone().text().catch(String)) ? "unsent" : "gateway";
  if (status !== 503) return null;
  const problem = await problemOf(response.clone());
  if (problem.code === OVERLOADED) return "overloaded";
  return isFaultOfEdge(problem, problem.reached) ? "unsent" : null;
}

function isAlive(outcome: Outcome): boolean {
  return outcome.kind === "answered" && outcome.response.status < 500;
}

/** Null unless another edge may answer better, although a retry at this one would not. */
async function flawOf({ method, path }: Sent, response: Response): Promise<Failure | null> {
  // Both sides of a partition route to a cluster, so both need its heartbeats.
  const isHeartbeat = method === "PUT" && path.startsWith("/api/clusters/");
  if (response.ok) return isHeartbeat && (await response.clone().text()).includes('"cut_off":true') ? "cut-off" : null;
  // Consul's errors are plain text.
  const isForeign = path.startsWith("/api/") && (await problemOf(response.clone())).code === "no_edge";
  return response.status >= 500 || isForeign ? "failed" : null;
}

function isOutage(failure: Failure | null): boolean {
  return failure === "unsent" || failure === "failed";
}

function bearer(token: Token): string | undefined {
  if (!token) return undefined;
  const text = String(token).trim();
  // The error of `Headers` would quote the token, and would be reported as an outage.
  if (/[^ -~]/.test(text))
    throw new TypeError("the token has a line break or another character that is not printable ASCII: copy it again");
  return `Bearer ${text}`.trim();
}

/** A gateway may have passed the request on before it failed. With 521 and 523, Cloudflare made no connection. */
function leavesDoubt(outcome: Outcome): boolean {
  if (outcome.kind === "silent") return !wasNotSent(outcome.error);
  return outcome.response.status >= 500 && ![503, 521, 523].includes(outcome.response.status);
}

/** The edge got no result from a hub or a region. Other hubs can still refuse a change that this one has applied. */
async function wasUnanswered(response: Response): Promise<boolean> {
  const { code, reached } = await problemOf(response.clone());
  return code === "hub_unreachable" || (code === "region_unreachable" && reached !== false);
}

function isRefusal(status: number): boolean {
  return status >= 400 && status < 500;
}
