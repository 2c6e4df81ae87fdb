/**
 * The tunnel of one cluster. It asks edges for their gateways, and keeps connections to each. Nothing here needs a hub
 * after that, so the tunnel outlives them.
 */
import { Edges } from "../../../client/edges.ts";
import { ProblemError, problemOf, reasonOf, UnreachableError } from "../../../client/errors.ts";
import { type Backoff, delayOf, withJitter } from "../../../hub-core/base/time/backoff.ts";
import { DEFAULT_NAMESPACE, type DurationMs } from "../../../hub-core/base/types.ts";
import type { AgentContext } from "../../../infra/agent/part.ts";
import { endOf } from "../../../infra/agent/token-end.ts";
import { pause } from "../../../lib/waits.ts";
import { accessPath, type TunnelAccess } from "../protocol/protocol.ts";
import type { Application } from "./application.ts";
import type { Gateway } from "./gateway.ts";

export interface TunnelOptions {
  readonly clusterId: string;
  readonly namespace: string | null;
  /** The only addresses to which requests are sent. */
  readonly endpoints: readonly string[];
}

/** An edge that is asked, and its latest answer. */
interface Followed {
  readonly ending: AbortController;
  access: TunnelAccess | null;
  /** The reason for which the latest call has failed. */
  fault: Error | null;
}

const RETRY: Backoff = { firstMs: 500, longestMs: 10_000 };
const ASK_WITHIN_MS: DurationMs = 5_000;
const LEAST_ASK_MS: DurationMs = 1_000;
const POLL_MS: DurationMs = 20;
/** How long the requests through a gateway that no edge names any more may continue. */
const DRAIN_MS: DurationMs = 30_000;
const MAX_EDGES = 64;
/** The statuses with which an edge says that the file, the token or the deployment has no tunnel. */
const FINAL = [400, 403, 404, 501];

export class Tunnel {
  readonly #context: AgentContext;
  readonly #options: TunnelOptions;
  readonly #edges = new Map<string, Followed>();
  /** By URL. */
  readonly #gateways = new Map<string, Gateway>();
  #application: Application | null = null;

  constructor(context: AgentContext, options: TunnelOptions) {
    this.#context = context;
    this.#options = options;
  }

  get isOpen(): boolean {
    return [...this.#gateways.values()].some(({ isOpen }) => isOpen);
  }

  /** The requests and WebSockets that the tunnel carries now. */
  get inFlight(): number {
    return [...this.#gateways.values()].reduce((sum, { streams }) => sum + streams, 0);
  }

  /** Connects, and reconnects until `close`. */
  open(): void {
    this.#reconcile();
  }

  /** Waits until a connection is open or `signal` aborts. Throws `ProblemError` if every edge refuses the tunnel. */
  async opened(signal: AbortSignal): Promise<void> {
    while (!this.isOpen && (await pause(POLL_MS, signal))) {
      const faults = this.#context.edges.map((edge) => this.#edges.get(edge)?.fault);
      if (faults.every((fault) => fault instanceof ProblemError && FINAL.includes(fault.status))) throw faults[0];
    }
  }

  /** Takes no new request, and waits up to `graceMs` for those in flight. The tunnel can be opened again. */
  async close(graceMs: DurationMs): Promise<void> {
    const gateways = [...this.#gateways.values()];
    for (const { ending } of this.#edges.values()) ending.abort();
    this.#edges.clear();
    this.#gateways.clear();
    await Promise.all(gateways.map((gateway) => gateway.close(graceMs)));
  }

  /** Follows the agent's own edges and those that they name, and closes the gateways that none of them has. */
  #reconcile(): void {
    const named = [...this.#edges.values()].flatMap(({ access }) => access?.edges ?? []);
    const wanted = [...new Set([...this.#context.edges, ...named])].slice(0, MAX_EDGES);
    for (const [edge, { ending }] of this.#edges) {
      if (wanted.includes(edge)) continue;
      ending.abort();
      this.#edges.delete(edge);
    }
    for (const edge of wanted) if (!this.#edges.has(edge)) void this.#follow(edge);
    const used = [...this.#edges.values()].map(({ access }) => access?.gateway);
    for (const [url, gateway] of this.#gateways) {
      if (used.includes(url)) continue;
      this.#gateways.delete(url);
      void gateway.close(DRAIN_MS);
    }
  }

  async #follow(edge: string): Promise<void> {
    const followed: Followed = { ending: new AbortController(), access: null, fault: null };
    const { signal } = followed.ending;
    this.#edges.set(edge, followed);
    for (let failures = 0, waitMs = 0; await pause(waitMs, signal);) {
      try {
        waitMs = await this.#renew(edge, followed);
        followed.fault = null;
        failures = 0;
      } catch (error) {
        if (signal.aborted) return;
        const reason = reasonOf(error instanceof UnreachableError ? error.cause : error);
        if (failures === 0) this.#context.log("tunnel_unreachable", `${edge} names no gateway: ${reason}`, { edge });
        followed.fault = error as Error;
        waitMs = withJitter(delayOf(RETRY, failures++), Math.random());
      }
    }
  }

  /** Gets a grant for the present token, and returns the time until the next is due. */
  async #renew(edge: string, followed: Followed): Promise<DurationMs> {
    // Agents without a tunnel, and other commands, do not need its libraries in memory.
    const [{ Application }, { Gateway }] = await Promise.all([import("./application.ts"), import("./gateway.ts")]);
    this.#application ??= new Application(this.#options.endpoints, this.#context.log);
    const token = await this.#context.token();
    const before = this.#gateways.get(followed.access?.gateway ?? "");
    const access = await this.#ask(edge, token, followed.ending.signal).catch((error: unknown) => {
      const isRefused = error instanceof ProblemError && [401, 403].includes(error.status);
      // The old token may expire during an outage of the hubs, and the objects would close the tunnel at its end.
      if (!isRefused) before?.renew(token);
      else if (before?.token === token) before.disconnect();
      throw error;
    });
    followed.ending.signal.throwIfAborted();
    followed.access = access;
    const gateway = this.#gateways.get(access.gateway);
    if (gateway) gateway.renew(token, access);
    else this.#gateways.set(access.gateway, new Gateway(access, token, this.#application, this.#context.log));
    this.#reconcile();
    const leftMs = (endOf(token ?? "") ?? Infinity) - Date.now();
    return Math.max(LEAST_ASK_MS, Math.min(access.ask_again_ms, leftMs / 3));
  }

  async #ask(edge: string, token: string | null, signal: AbortSignal): Promise<TunnelAccess> {
    const { clusterId, namespace } = this.#options;
    const edges = new Edges({ edges: [edge], token, attempts: 1, timeoutMs: ASK_WITHIN_MS });
    const response = await edges.send(accessPath(namespace ?? DEFAULT_NAMESPACE, clusterId), { signal });
    if (!response.ok) throw new ProblemError(await problemOf(response));
    return (await response.json()) as TunnelAccess;
  }
}
