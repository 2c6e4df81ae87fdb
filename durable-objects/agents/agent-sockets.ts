/**
 * WebSockets of cluster agents. They hibernate, and the platform answers their pings, so an idle agent costs nothing.
 * The agent protocol itself is implemented by `AgentSessions`.
 */
import type { Reply } from "../../hub-core/base/problem.ts";
import type { Metrics } from "../../hub-core/base/telemetry/metrics.ts";
import { withRouteSpread } from "../../hub-core/base/time/route-spread.ts";
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import {
  type AgentAct,
  type AgentId,
  type AgentSession,
  AgentSessions,
} from "../../hub-core/catalog/registry/index.ts";
import type { Caller, Question } from "../../hub-core/hub/index.ts";
import { edgeUrl } from "../../lib/http/peer-address.ts";
import type { AcceptSocket } from "../accept-socket.ts";
import { closeQuietly } from "../links/index.ts";

/**
 * Internal URL that marks a request as an agent's. Peer requests never have this path, so only the edge in front of
 * this hub can open an agent socket.
 */
const AGENT_URL = "https://hub/agent";
const CALLER_HEADER = "x-mpreg-caller";
const MAX_EDGES = 8;

interface AgentCredentials {
  readonly caller: Caller;
  readonly expiresAt: Millis | null;
}

/** State stored with the socket, so that it survives hibernation. */
interface Attachment {
  readonly caller: Caller;
  readonly session: AgentSession;
}

export interface AgentSocketsOptions {
  readonly accept: AcceptSocket;
  readonly maxAgents: number;
  readonly edgeFreshnessMs: DurationMs | null;
  readonly metrics: Metrics;
  readonly ask: (question: Question) => Promise<Reply>;
  /** The addresses of the other hubs. */
  readonly addresses: () => readonly string[];
}

/** Builds the request with which an edge passes an authenticated agent to the hub. */
export function agentRequest(credentials: AgentCredentials): Request {
  const header = encodeURIComponent(JSON.stringify(credentials));
  return new Request(AGENT_URL, { headers: { upgrade: "websocket", [CALLER_HEADER]: header } });
}

export class AgentSockets {
  readonly #o: AgentSocketsOptions;
  readonly #agentSessions: AgentSessions;
  readonly #agents = new Map<WebSocket, { readonly agent: AgentId; readonly caller: Caller }>();
  readonly #sockets = new Map<AgentId, WebSocket>();
  #lastAgent = 0;

  constructor(options: AgentSocketsOptions) {
    this.#o = options;
    this.#agentSessions = new AgentSessions(options.maxAgents);
  }

  /** Accepts an agent's WebSocket upgrade. Returns null if the request is not from an agent. */
  accept(request: Request): Response | null {
    const header = request.url === AGENT_URL ? request.headers.get(CALLER_HEADER) : null;
    if (header === null) return null;
    const { caller, expiresAt } = JSON.parse(decodeURIComponent(header)) as AgentCredentials;
    const { 0: client, 1: server } = new WebSocketPair();
    this.#o.accept(server);
    this.#open(server, { caller, session: { clusterId: null, expiresAt } });
    return new Response(null, { status: 101, webSocket: client });
  }

  /** Restores a socket that survived hibernation. Returns false if it does not belong to an agent. */
  adopt(socket: WebSocket): boolean {
    const attachment = socket.deserializeAttachment() as Partial<Attachment> | null;
    if (!attachment?.session || !attachment.caller) return false;
    this.#open(socket, { caller: attachment.caller, session: attachment.session });
    return true;
  }

  /** Handles this event for an agent's socket. Returns false if the socket does not belong to an agent. */
  received(socket: WebSocket, data: ArrayBuffer | string): boolean {
    const known = this.#agents.get(socket);
    if (!known) return false;
    this.#o.metrics.count("federation_socket_messages_total");
    const text = typeof data === "string" ? data : new TextDecoder().decode(data);
    this.#perform(this.#agentSessions.received(known.agent, text, Date.now()));
    return true;
  }

  /** Handles this event for an agent's socket. Returns false if the socket does not belong to an agent. */
  ended(socket: WebSocket): boolean {
    const known = this.#agents.get(socket);
    if (!known) return false;
    this.#o.metrics.count("registry_agents_disconnected_total");
    this.#agents.delete(socket);
    this.#sockets.delete(known.agent);
    closeQuietly(socket, 1000, "");
    const hint = this.#agentSessions.closed(known.agent);
    if (hint) void this.#o.ask(hint);
    return true;
  }

  /** Disconnects all agents after the hub has left the federation. */
  dismiss(): void {
    this.#perform(this.#agentSessions.dismissed());
  }

  recall(clusterId: string): void {
    this.#perform(this.#agentSessions.recalled(clusterId));
  }

  #open(socket: WebSocket, { caller, session }: Attachment): void {
    this.#o.metrics.count("registry_agents_connected_total");
    this.#lastAgent += 1;
    const agent = this.#lastAgent;
    this.#agents.set(socket, { agent, caller });
    this.#sockets.set(agent, socket);
    socket.serializeAttachment({ caller, session } satisfies Attachment);
    this.#perform(this.#agentSessions.opened(agent, session));
  }

  /** An agent whose only edge is down would look dead, so a registration's answer names others. */
  #withEdges({ kind }: Question, reply: Reply): Reply {
    if (kind !== "cluster-register" || !reply.ok) return reply;
    const edges = [...new Set(this.#o.addresses().flatMap((address) => edgeUrl(address) ?? []))].slice(0, MAX_EDGES);
    return withRouteSpread({ ...reply, value: { ...(reply.value as object), edges } }, this.#o.edgeFreshnessMs);
  }

  #perform(acts: readonly AgentAct[]): void {
    for (const act of acts) {
      const socket = this.#sockets.get(act.agent);
      const caller = socket && this.#agents.get(socket)?.caller;
      if (!socket || !caller) continue;
      switch (act.kind) {
        case "ask":
          void this.#o
            .ask({ ...act.request, caller })
            .then((reply) => this.#perform(this.#agentSessions.answered(act, this.#withEdges(act.request, reply))));
          break;
        case "send":
          if (!trySend(socket, act.text)) this.ended(socket);
          break;
        case "keep":
          socket.serializeAttachment({ caller, session: act.session } satisfies Attachment);
          break;
        case "close":
          closeQuietly(socket, act.code, act.reason);
          this.ended(socket);
          break;
      }
    }
  }
}

/** Returns false if the socket is closing, in which case the platform's `send` throws. */
function trySend(socket: WebSocket, text: string): boolean {
  try {
    socket.send(text);
    return true;
  } catch {
    return false;
  }
}
