/** WebSockets of client sessions. Like those of agents, they stay open while the hub hibernates. */

import type { Binding } from "../../hub-core/base/caller.ts";
import type { Reply } from "../../hub-core/base/problem.ts";
import type { Metrics } from "../../hub-core/base/telemetry/metrics.ts";
import type { DurationMs, HubId, Millis } from "../../hub-core/base/types.ts";
import type { Position } from "../../hub-core/catalog/routing/index.ts";
import type { Question } from "../../hub-core/hub/index.ts";
import type { HeaderMap } from "../../lib/session-protocol.ts";
import type { AcceptSocket } from "../accept-socket.ts";
import type { Env } from "../deployment/index.ts";
import { closeQuietly } from "../links/index.ts";
import type { Wait } from "../waits.ts";
import { SharedOutput } from "./output-window.ts";
import { Session, type SessionOptions } from "./session.ts";

/**
 * Internal URL that marks a request as a session upgrade. Peer requests never have this path, so only the edge in front
 * of this hub can open a session.
 */
const SESSION_URL = "https://hub/session";
const HANDSHAKE_HEADER = "x-mpreg-handshake";
const MAX_SESSIONS = 1_024;
/**
 * Maximum open requests across all sessions of a hub. A request may hold three timers, and the runtime allows an object
 * 10,000.
 */
const MAX_HUB_REQUESTS = 2_048;
/**
 * At the session limit, a new session may replace one of this age, so that abandoned sockets cannot fill the hub
 * forever.
 */
const REPLACEABLE_AFTER_MS: DurationMs = 3_600_000;

/** The facts of the upgrade request that apply to every request of the session. */
export interface Handshake {
  /** Scheme and host of the edge. */
  readonly origin: string;
  readonly headers: HeaderMap;
  readonly network: Position;
  /** The client's address. */
  readonly address: string | null;
  /** Present if the session was opened through the entrypoint `Api`. */
  readonly binding?: Binding | undefined;
  /** The hub named by a `/hubs/{id}` path prefix, if any. */
  readonly addressed: HubId | null;
  readonly openedAt: Millis;
}

/** The parts of a hub that session request handlers use. */
export interface SessionHost {
  readonly env: Env;
  readonly hubId: HubId;
  readonly metrics: Metrics;
  /** Asks this hub or another hub of the same deployment. */
  readonly ask: (hub: HubId, question: Question, wait?: Wait) => Promise<Reply>;
  readonly answerBytes: (question: Question) => number;
}

/** Returns the request handlers of one session. The Worker supplies it, because it defines the API. */
export type SessionApi = (handshake: Handshake) => Pick<SessionOptions, "serve" | "refuse" | "retryKeyOf">;

/** Builds the request with which an edge passes an authenticated client to the hub. */
export function sessionRequest(handshake: Handshake): Request {
  const header = encodeURIComponent(JSON.stringify(handshake));
  return new Request(SESSION_URL, { headers: { upgrade: "websocket", [HANDSHAKE_HEADER]: header } });
}

export interface SessionSocketsOptions extends Pick<SessionOptions, "mayHibernate"> {
  readonly accept: AcceptSocket;
  readonly metrics: Metrics;
  readonly api: SessionApi;
}

export class SessionSockets {
  readonly #o: SessionSocketsOptions;
  readonly #sessions = new Map<WebSocket, { readonly session: Session; readonly openedAt: Millis }>();
  readonly #capacity = { free: MAX_HUB_REQUESTS };
  readonly #output = new SharedOutput();

  constructor(options: SessionSocketsOptions) {
    this.#o = options;
  }

  /** Accepts a client's WebSocket upgrade. Returns null if the request does not open a session. */
  accept(request: Request): Response | null {
    const header = request.url === SESSION_URL ? request.headers.get(HANDSHAKE_HEADER) : null;
    if (header === null) return null;
    if (!this.#makeRoom()) return new Response(null, { status: 503 });
    const handshake = JSON.parse(decodeURIComponent(header)) as Handshake;
    const { 0: client, 1: server } = new WebSocketPair();
    server.serializeAttachment({ handshake });
    this.#o.accept(server);
    this.#open(server, handshake);
    return new Response(null, { status: 101, webSocket: client });
  }

  /** Restores a socket that survived hibernation. Like `received` and `ended`, returns false for other sockets. */
  adopt(socket: WebSocket): boolean {
    const attachment = socket.deserializeAttachment() as { readonly handshake?: Handshake } | null;
    if (!attachment?.handshake) return false;
    this.#open(socket, attachment.handshake);
    return true;
  }

  received(socket: WebSocket, data: ArrayBuffer | string): boolean {
    const known = this.#sessions.get(socket);
    if (!known) return false;
    this.#o.metrics.count("federation_socket_messages_total");
    known.session.received(data);
    return true;
  }

  ended(socket: WebSocket): boolean {
    const known = this.#sessions.get(socket);
    known?.session.close(1000, "");
    return known !== undefined;
  }

  /** Disconnects all clients after the hub has left the federation. */
  dismiss(): void {
    for (const { session } of this.#sessions.values()) session.close(1012, "the hub has left");
  }

  #makeRoom(): boolean {
    if (this.#sessions.size < MAX_SESSIONS) return true;
    const before = Date.now() - REPLACEABLE_AFTER_MS;
    const old = [...this.#sessions.values()].find(({ openedAt }) => openedAt < before);
    old?.session.close(1013, "the hub has too many sessions");
    return old !== undefined;
  }

  #open(socket: WebSocket, handshake: Handshake): void {
    const session = new Session({
      ...this.#o.api(handshake),
      capacity: this.#capacity,
      output: this.#output,
      mayHibernate: this.#o.mayHibernate,
      send: (frame) => socket.send(frame),
      close: (code, reason) => {
        this.#sessions.delete(socket);
        closeQuietly(socket, code, reason);
      },
    });
    this.#sessions.set(socket, { session, openedAt: handshake.openedAt });
  }
}
