/**
 * Tracks the agents connected to a hub. Their messages become the same requests as HTTP API calls. This class decides
 * which agent represents which cluster and what happens when a socket closes.
 */
import { answered, type Reply, refused } from "../../../base/problem.ts";
import { RateLimit } from "../../../base/time/rate-limit.ts";
import type { ClusterId, DurationMs, Millis } from "../../../base/types.ts";
import {
  type AgentRequest,
  answerText,
  MAX_AGENT_MESSAGE_CHARS,
  readAgentMessage,
  requestIn,
} from "./agent-messages.ts";
import { redirectedTo } from "./redirect.ts";
import type { ClusterWrite } from "./registry-requests.ts";

/** Socket number assigned by the runner, unique until the hub restarts. */
export type AgentId = number;

/** State that the runner stores with the socket and restores after hibernation. */
export interface AgentSession {
  /** The cluster that this agent represents. Null before registration and after the agent is replaced or dismissed. */
  readonly clusterId: ClusterId | null;
  readonly registration?: number | undefined;
  /** Expiry time of the agent's token. */
  readonly expiresAt: Millis | null;
}

export interface Asking {
  readonly agent: AgentId;
  readonly seq: number | null;
  readonly request: AgentRequest;
}

export type AgentAct =
  /** Submit the request with the agent's credentials and pass the reply to `answered`. */
  | ({ readonly kind: "ask" } & Asking)
  | { readonly kind: "send"; readonly agent: AgentId; readonly text: string }
  | { readonly kind: "keep"; readonly agent: AgentId; readonly session: AgentSession }
  /** Close the socket and then call `closed`. */
  | { readonly kind: "close"; readonly agent: AgentId; readonly code: number; readonly reason: string };

/** WebSocket close codes. The application codes (RFC 6455 §7.4.2) are 4000 plus the matching HTTP status. */
const CLOSE = {
  left: 1000,
  tooFast: 1008,
  tooLarge: 1009,
  restart: 1012,
  full: 1013,
  token: 4401,
  replaced: 4409,
  redirect: 4421,
};

const MESSAGES_PER_SECOND = 10;
const BURST_MS: DurationMs = 10_000;
/** An agent sends a heartbeat every minute, so a socket that is silent for longer belongs to a dead machine. */
const SILENT_MS: DurationMs = 90_000;

export class AgentSessions {
  /** Sessions in connection order, oldest first. */
  readonly #sessions = new Map<AgentId, AgentSession>();
  /** The time of each socket's last message. After hibernation, the time counts from the first inquiry. */
  readonly #receivedAt = new Map<AgentId, Millis>();
  readonly #leaving = new Set<AgentId>();
  readonly #maxAgents: number;
  readonly #rate = new RateLimit({ perSecond: () => MESSAGES_PER_SECOND, burstMs: BURST_MS });

  constructor(maxAgents: number) {
    this.#maxAgents = maxAgents;
  }

  /** Adds a new or restored socket. At the limit, closes the oldest socket that has not registered a cluster. */
  opened(agent: AgentId, session: AgentSession): AgentAct[] {
    this.#sessions.set(agent, session);
    if (this.#sessions.size <= this.#maxAgents) return [];
    const [silent = agent] = [...this.#sessions].flatMap(([each, { clusterId }]) => (clusterId === null ? [each] : []));
    return [close(silent, CLOSE.full, `this hub has ${this.#maxAgents} agents already`)];
  }

  received(agent: AgentId, text: string, now: Millis): AgentAct[] {
    const session = this.#sessions.get(agent);
    if (!session) return [];
    if (text.length > MAX_AGENT_MESSAGE_CHARS)
      return [close(agent, CLOSE.tooLarge, `the message exceeds ${MAX_AGENT_MESSAGE_CHARS} characters`)];
    if (this.#rate.take(String(agent), now) !== null)
      return [close(agent, CLOSE.tooFast, `${MESSAGES_PER_SECOND} messages a second at most`)];
    const parsed = readAgentMessage(text);
    if (!parsed.ok) {
      const [first] = parsed.errors;
      const detail = first ? `${first.path || "message"}: ${first.message}` : "not a message";
      return [send(agent, parsed.seq, refused(400, "invalid_request", detail, { errors: parsed.errors }))];
    }
    const { message } = parsed;
    const number = message.seq ?? null;
    if (session.expiresAt !== null && now >= session.expiresAt) {
      const refusal = refused(401, "unauthenticated", "the token has expired: connect again with a new one");
      return [send(agent, number, refusal), close(agent, CLOSE.token, "the token has expired")];
    }
    const { clusterId } = session;
    this.#receivedAt.set(agent, now);
    const named = message.type === "register" ? message.cluster : message;
    const about = "cluster_id" in named ? named.cluster_id : clusterId;
    if (about === null) {
      const detail = "Send a `register` message first. This connection has no cluster yet.";
      return [send(agent, number, refused(409, "not_registered", detail))];
    }
    if (clusterId !== null && about !== clusterId) {
      const detail = `This connection has registered ${clusterId}. Open another connection for ${about}.`;
      return [send(agent, number, refused(409, "socket_taken", detail))];
    }
    if (message.type === "handover") message.registration ??= session.registration;
    if (["handover", "drain", "leave"].includes(message.type)) this.#leaving.add(agent);
    else if (message.type === "undrain" || message.type === "register") this.#leaving.delete(agent);
    return [{ kind: "ask", agent, seq: number, request: requestIn(message, about) }];
  }

  answered({ agent, seq, request }: Asking, reply: Reply): AgentAct[] {
    const session = this.#sessions.get(agent);
    if (!session) return [];
    const answer = send(agent, seq, reply);
    const to = redirectedTo(reply);
    if (to !== null) return [answer, this.#keep(agent, null), close(agent, CLOSE.redirect, `ask ${to}`)];
    if (!reply.ok) {
      const { code } = reply.problem;
      if (code === "hub_left" || code === "region_removed") return [answer, ...this.#dismiss(agent)];
      if (code === "token_revoked") return [answer, close(agent, CLOSE.token, "the token was revoked")];
      return [answer];
    }
    if (request.kind === "cluster-remove") return [answer, this.#keep(agent, null), close(agent, CLOSE.left, "left")];
    if (request.kind === "cluster-check")
      return [send(agent, seq, answered({ has_agent: this.#hasAgent(request.clusterId, agent) }))];
    const value = reply.value as { readonly registration?: number };
    if (request.kind === "cluster-get" && request.handover?.type === "standby") {
      const holder = this.#agentOf(request.clusterId);
      const isPresent = holder !== undefined && this.#sessions.get(holder)?.registration === value.registration;
      return [
        send(agent, seq, answered({ ...value, has_agent: isPresent && this.#hasAgent(request.clusterId, agent) })),
      ];
    }
    if (request.kind !== "cluster-register") return [answer];
    const { clusterId } = request.cluster;
    return [...this.#replaced(agent, clusterId), this.#keep(agent, clusterId, value.registration), answer];
  }

  /** Makes the cluster's agent reconnect, and so register again, unless it is leaving. */
  recalled(clusterId: ClusterId): AgentAct[] {
    const agent = this.#agentOf(clusterId);
    if (agent === undefined || this.#leaving.has(agent)) return [];
    return [this.#keep(agent, null), close(agent, CLOSE.restart, "the cluster needs a new registration")];
  }

  /**
   * Forgets a disconnected agent. If it had registered a cluster, returns a request to health-check that cluster, which
   * may have failed together with its agent.
   */
  closed(agent: AgentId): ClusterWrite | null {
    const clusterId = this.#sessions.get(agent)?.clusterId ?? null;
    this.#sessions.delete(agent);
    for (const byAgent of [this.#receivedAt, this.#leaving]) byAgent.delete(agent);
    return clusterId === null ? null : { kind: "cluster-check", clusterId };
  }

  /** Disconnects all agents when the hub leaves, so that they reconnect elsewhere before their next heartbeat. */
  dismissed(): AgentAct[] {
    const left = refused(503, "hub_left", "this hub has left: connect again");
    return [...this.#sessions.keys()].flatMap((agent) => [send(agent, null, left), ...this.#dismiss(agent)]);
  }

  #agentOf(clusterId: ClusterId): AgentId | undefined {
    return [...this.#sessions].find(([, session]) => session.clusterId === clusterId)?.[0];
  }

  #hasAgent(clusterId: ClusterId, inquirer: AgentId): boolean {
    const now = this.#receivedAt.get(inquirer) ?? 0;
    const agent = this.#agentOf(clusterId);
    if (agent === undefined) return false;
    const receivedAt = Math.min(now, this.#receivedAt.get(agent) ?? now);
    this.#receivedAt.set(agent, receivedAt);
    return now - receivedAt < SILENT_MS;
  }

  #dismiss(agent: AgentId): AgentAct[] {
    return [this.#keep(agent, null), close(agent, CLOSE.restart, "this hub has left")];
  }

  /** Closes older sockets for the same cluster. They belong to a broken connection or to a replaced agent. */
  #replaced(by: AgentId, clusterId: ClusterId): AgentAct[] {
    const others = [...this.#sessions].filter(([agent, session]) => agent !== by && session.clusterId === clusterId);
    return others.flatMap(([agent]) => [
      this.#keep(agent, null),
      close(agent, CLOSE.replaced, "another agent has registered the cluster"),
    ]);
  }

  #keep(agent: AgentId, clusterId: ClusterId | null, registration?: number): AgentAct {
    const session = { expiresAt: this.#sessions.get(agent)?.expiresAt ?? null, clusterId, registration };
    this.#sessions.set(agent, session);
    return { kind: "keep", agent, session };
  }
}

function send(agent: AgentId, seq: number | null, reply: Reply): AgentAct {
  return { kind: "send", agent, text: answerText(seq, reply) };
}

function close(agent: AgentId, code: number, reason: string): AgentAct {
  return { kind: "close", agent, code, reason };
}
