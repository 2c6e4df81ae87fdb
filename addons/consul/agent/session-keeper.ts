/**
 * In Consul, a session lives as long as its node, even after its token has expired. So the agent renews sessions while it
 * runs. Only one with a short TTL, or with a TTL and no check, is left to its client.
 */
import { decodeJwt } from "jose";
import { problemOf, reasonOf } from "../../../client/errors.ts";
import { steadyNow } from "../../../client/steady-clock.ts";
import type { AgentContext } from "../../../infra/agent/part.ts";
import { AGENT_SESSION_MS, BY_AGENT, ConsulError, durationMs } from "../formats/index.ts";
import type { Upstream } from "./upstream.ts";

/** Also the timeout of a renewal, so that an edge that hangs leaves time for the next one. */
const RENEW_EVERY_MS = AGENT_SESSION_MS / 4;
const MAX_SUCCESSORS = 4;

/** An Authorization header, or null for the agent's own token. */
type Credential = string | null;

interface Kept {
  readonly id: string;
  /** Subject of the token that created the session. */
  readonly subject: string | null;
  /** The namespace that the client named, and later the one that the edge derived from its token. */
  namespace: string | null;
  /** The credential that created or last renewed the session. */
  current: Credential;
  /** Other tokens of the subject that clients have used since, the newest first. */
  successors: string[];
  /** True once `current` is known to be revoked. The agent then does not lend its own token. */
  isRevoked: boolean;
  /** Why the last renewal failed. */
  failure: string | null;
  refusedSince: number | null;
  timer?: NodeJS.Timeout;
}

export class SessionKeeper {
  readonly #upstream: Pick<Upstream, "call" | "send">;
  readonly #log: AgentContext["log"];
  readonly #sessions = new Map<string, Kept>();

  constructor(upstream: Pick<Upstream, "call" | "send">, log: AgentContext["log"]) {
    this.#upstream = upstream;
    this.#log = log;
  }

  /** Keeps renewing a session, unless the first renewal shows that it does not need the agent. */
  keep(id: string, headers: Headers): void {
    if (this.#sessions.has(id)) return;
    const current = headers.get("authorization");
    const namespace = headers.get("x-consul-namespace");
    const idle = { successors: [], isRevoked: false, failure: null, refusedSince: null };
    const session: Kept = { id, subject: subjectOf(current), namespace, current, ...idle };
    this.#sessions.set(id, session);
    void this.#renew(session);
  }

  /** Notes a token that an edge has accepted, because it may replace the one that created a session. */
  noteToken(authorization: string): void {
    const subject = this.#sessions.size === 0 ? null : subjectOf(authorization);
    if (subject === null) return;
    for (const session of this.#sessions.values()) {
      if (session.subject !== subject || session.current === authorization) continue;
      session.successors = [...new Set([authorization, ...session.successors])].slice(0, MAX_SUCCESSORS);
    }
  }

  forget(id: string): void {
    clearTimeout(this.#sessions.get(id)?.timer);
    this.#sessions.delete(id);
  }

  close(): void {
    for (const session of this.#sessions.values()) this.#lose(session, "the agent is stopping");
  }

  /** Never rejects. */
  async #renew(session: Kept): Promise<void> {
    const { id } = session;
    try {
      if (!(await this.#renewWithAnyToken(session))) return this.forget(id);
      session.failure = null;
      session.refusedSince = null;
    } catch (error) {
      if (this.#sessions.has(id)) this.#failed(session, error);
    }
    if (this.#sessions.has(id)) session.timer = setTimeout(() => this.#renew(session), RENEW_EVERY_MS).unref();
  }

  /** Returns whether the session needs the agent. The edge checks each token, so one with fewer rights renews nothing. */
  async #renewWithAnyToken(session: Kept): Promise<boolean> {
    const { current, successors } = session;
    const refused = new Set<Credential>();
    let refusal: unknown;
    for (const credential of new Set([...(current === null ? [] : [current]), ...successors, null])) {
      if (credential === null && session.isRevoked) break;
      try {
        const isNeeded = await this.#renewWith(session, credential);
        session.current = credential;
        session.isRevoked = false;
        session.successors = session.successors.filter((each) => each !== credential && !refused.has(each));
        return isNeeded;
      } catch (error) {
        if (statusOf(error) !== 403) throw error;
        refused.add(credential);
        refusal = error;
        if (credential !== null && credential === current) session.isRevoked ||= await this.#isRevoked(credential);
      }
    }
    const whose = session.isRevoked ? "its token was revoked" : "no token of its client or of the agent may renew it";
    throw new ConsulError(403, `${whose} (${reasonOf(refusal)})`);
  }

  async #renewWith(session: Kept, authorization: Credential): Promise<boolean> {
    const headers = new Headers(authorization === null ? {} : { authorization });
    // Another token may imply another namespace, in which the session does not exist.
    session.namespace ??= await this.#namespaceOf(headers);
    headers.set("x-consul-namespace", session.namespace);
    const init = { method: "PUT", headers };
    const response = await this.#upstream.call(`/v1/session/renew/${session.id}?${BY_AGENT}`, init, RENEW_EVERY_MS);
    const [{ TTL, NeedsAgent = false }] = (await response.json()) as [{ TTL: string; NeedsAgent?: boolean }];
    return NeedsAgent || durationMs(TTL) === 0;
  }

  async #namespaceOf(headers: Headers): Promise<string> {
    const response = await this.#upstream.call("/v1/agent/self", { headers }, RENEW_EVERY_MS);
    return ((await response.json()) as { Meta: { namespace: string } }).Meta.namespace;
  }

  /** Consul's API answers 403 for every refused token, so this asks MPREG's own. Throws if that gives no verdict. */
  async #isRevoked(authorization: string): Promise<boolean> {
    const response = await this.#upstream.send("/api/session", { headers: { authorization } }, RENEW_EVERY_MS);
    const { status, code, detail } = await problemOf(response);
    if (status >= 429) throw new ConsulError(status, detail);
    return code === "token_revoked";
  }

  #failed(session: Kept, error: unknown): void {
    const { id, failure } = session;
    const status = statusOf(error);
    if (status === 404)
      return this.#lose(session, failure === null ? "it has expired or was destroyed" : `it has expired: ${failure}`);
    session.failure = reasonOf(error);
    if (session.failure !== failure)
      this.#log("session_not_renewed", `session ${id} is not renewed: ${session.failure}`, { session: id });
    // After an outage only the edge knows whether the session has ended. With a refused token, it cannot be asked.
    session.refusedSince = status === 403 ? (session.refusedSince ?? steadyNow()) : null;
    if (session.refusedSince !== null && steadyNow() - session.refusedSince >= AGENT_SESSION_MS)
      this.#lose(session, session.failure);
  }

  #lose({ id }: Kept, reason: string): void {
    this.forget(id);
    this.#log("session_lost", `session ${id} and its locks are lost, because ${reason}`, { session: id });
  }
}

function statusOf(error: unknown): number | null {
  return error instanceof ConsulError ? error.status : null;
}

function subjectOf(authorization: Credential): string | null {
  try {
    const { iss, sub } = decodeJwt(authorization?.split(" ").at(-1) ?? "");
    return sub ? JSON.stringify([iss, sub]) : null;
  } catch {
    // With authentication off, a token may be any text.
    return null;
  }
}
