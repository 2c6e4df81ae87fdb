/**
 * Chooses between an edge's session and HTTP for each request. No request waits for a session to open, and a request
 * that a session does not answer is repeated over HTTP.
 */

import { overloaded, type Priority } from "../hub-core/base/load/priorities.ts";
import { type Backoff, delayOf, withJitter } from "../hub-core/base/time/backoff.ts";
import { priorityOfCall } from "../lib/http/priority.ts";
import { PROBLEM_TYPE, problemBody, retryAfter } from "../lib/http/problem.ts";
import {
  MAX_FRAME_LENGTH,
  MAX_TIMEOUT_MS,
  REQUEST_HEADERS,
  SESSION_HEADER,
  SESSION_ROUTES,
  SESSION_VERSION,
  type SessionResponse,
  USE_HTTP,
  WATCH_HEADER,
} from "../lib/session-protocol.ts";
import { canOpenSockets } from "./node-socket.ts";
import { mayRepeat, type Sent } from "./retry.ts";
import { Session } from "./session.ts";
import { SessionQueue } from "./session-queue.ts";
import { steadyNow } from "./steady-clock.ts";
import { TextResponse } from "./text-response.ts";

export const TRANSPORTS = ["auto", "session", "http"] as const;
export type Transport = (typeof TRANSPORTS)[number];

const REOPEN: Backoff = { firstMs: 1_000, longestMs: 60_000 };
/**
 * Largest request to send over a session. It is an eighth of a frame, because JSON escaping can make text six times
 * longer.
 */
const MAX_REQUEST_LENGTH = MAX_FRAME_LENGTH / 8;
/** Added to the timeout that is sent to the hub. The caller's own timeout then fires first, as it does over HTTP. */
const TIMEOUT_MARGIN_MS = 1_000;
/** The `fetch` options that a session supports. A request with any other option, such as `dispatcher`, uses HTTP. */
const PLAIN_OPTIONS = ["method", "headers", "body", "signal"];
const PLAIN_VALUE = /^[ -~]{0,8192}$/;

/** Whether the request may use a session. It must be safe to repeat, because a session can end at any time. */
function suitsSession(transport: Transport, sent: Sent, init: RequestInit): boolean {
  const { method, path, body } = sent;
  if (transport === "http" || !SESSION_ROUTES.test(path) || !mayRepeat(sent) || !canOpenSockets()) return false;
  // Prefer HTTP for routes, because the edge answers them itself and is often nearer than the session's hub.
  if (transport === "auto" && path.startsWith("/api/route")) return false;
  // Votes use HTTP, because a retry at another hub would not be recognised as a duplicate.
  if (path.startsWith("/api/consensus/") && path.includes("/votes")) return false;
  if (method === "GET" ? body !== null : !["PUT", "POST", "DELETE"].includes(method)) return false;
  if (body !== null && (typeof body !== "string" || !sent.headers.has("content-type"))) return false;
  const isSmall = path.length + (body?.length ?? 0) <= MAX_REQUEST_LENGTH;
  return isSmall && Object.keys(init).every((option) => PLAIN_OPTIONS.includes(option));
}

/** Keeps at most one session to an edge. */
export class EdgeSession {
  readonly #edge: string;
  readonly #transport: Transport;
  readonly #fellSilent: () => void;
  readonly #queue = new SessionQueue();
  #session: Session | null = null;
  #isAdvertised: boolean;
  #watchesOverHttp = false;
  #openAfter = 0;
  #failures = 0;

  constructor(edge: string, transport: Transport, fellSilent: () => void) {
    this.#edge = edge;
    this.#transport = transport;
    this.#fellSilent = fellSilent;
    this.#isAdvertised = transport === "session";
  }

  suits(sent: Sent, init: RequestInit): boolean {
    if (this.#watchesOverHttp && sent.path.startsWith("/api/watch")) return false;
    return suitsSession(this.#transport, sent, init);
  }

  /** Learns from an HTTP response whether the edge offers sessions. */
  observe({ headers }: Response): void {
    this.#isAdvertised ||= headers.get(SESSION_HEADER) === SESSION_VERSION;
    this.#watchesOverHttp ||= this.#transport === "auto" && headers.get(WATCH_HEADER) === "http";
  }

  /** Sends a request over the session. Returns null if the caller must use HTTP. */
  async send(
    sent: Sent,
    authorization: string | undefined,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<Response | null> {
    const session = this.#session;
    if (!session?.isOpen) {
      if (this.#isAdvertised && steadyNow() >= this.#openAfter) void this.#open(authorization);
      return null;
    }
    const { method, path, body } = sent;
    const headers: Record<string, string> = Object.fromEntries(sent.headers);
    if (authorization !== session.authorization) headers.authorization = authorization ?? "";
    if (!Object.entries(headers).every(([name, value]) => REQUEST_HEADERS.has(name) && PLAIN_VALUE.test(value)))
      return null;
    const timeout_ms = Math.min(MAX_TIMEOUT_MS, Math.ceil(timeoutMs) + TIMEOUT_MARGIN_MS);
    const request = { method, path, headers, timeout_ms, ...(typeof body === "string" && { body }) };
    const send = async (): ReturnType<Session["request"]> => {
      if (!session.isOpen) return null;
      const answer = await session.request(request, signal);
      if (answer === null) sent.isInDoubt = true;
      return answer;
    };
    // A watch stays open for long, and says nothing about the load.
    const { priority } = priorityOfCall(method, path);
    const response = await (path.startsWith("/api/watch") ? send() : this.#queue.run(priority, send, isBusy, signal));
    if (response === "refused") return refusalOf(priority);
    if (response === null || response.status === USE_HTTP) return null;
    return typeof response.body === "string"
      ? new TextResponse(response.body, response)
      : new Response(response.body, response);
  }

  /** Closes the session after a timeout, so that the edge selects a responsive hub for the next one. */
  abandon(): void {
    this.#session?.close();
  }

  async #open(authorization: string | undefined): Promise<void> {
    this.#openAfter = Infinity;
    this.#session = await Session.open(this.#edge, authorization, this.#fellSilent);
    this.#failures = this.#session ? 0 : this.#failures + 1;
    this.#openAfter = steadyNow() + withJitter(delayOf(REOPEN, this.#failures), Math.random());
  }
}

/** None of these refusals has applied anything. */
function isBusy(response: SessionResponse | null): boolean {
  if (response === null || response.status < 400 || typeof response.body !== "string") return false;
  return /"code":"(?:session_busy|overloaded|too_many_writes|too_many_reads)"/.test(response.body);
}

function refusalOf(priority: Priority): Response {
  const { problem } = overloaded("hub", priority);
  const headers = { "content-type": PROBLEM_TYPE, ...retryAfter(problem) };
  return new TextResponse(JSON.stringify(problemBody(problem)), { status: problem.status, headers });
}
