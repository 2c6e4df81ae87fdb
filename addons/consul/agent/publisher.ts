/**
 * Keeps one service in the catalog. Changes go over HTTP. Heartbeats go over a WebSocket to the cluster's hub, so that the hub
 * checks the service at once when the agent dies. Each service has the life cycle of an instance (client/instance.ts).
 */
import { reasonOf } from "../../../client/errors.ts";
import {
  type ClusterView,
  type Instance,
  type InstanceEvent,
  identityOf,
  next,
  STANDBY_POLL_MS,
  STARTING,
} from "../../../client/instance.ts";
import { steadyNow } from "../../../client/steady-clock.ts";
import { HubSocket, REPLACED } from "../../../infra/agent/hub-socket.ts";
import type { AgentContext } from "../../../infra/agent/part.ts";
import { SpareHeartbeats } from "../../../infra/agent/spare-heartbeats.ts";
import { Standby } from "../../../infra/agent/standby.ts";
import { isSuperseded } from "../../../infra/agent/token-end.ts";
import { ConsulError, type Publication } from "../formats/index.ts";
import type { Upstream } from "./upstream.ts";

export const TTL_MS = 15_000;
const HEARTBEAT_MS = TTL_MS / 3;
const RETRY_MS = 1_000;
const LOOKUP_WITHIN_MS = 1_000;

export class Publisher {
  readonly #upstream: Upstream;
  readonly #context: AgentContext;
  readonly #clusterId: string;
  readonly #spare: SpareHeartbeats;
  /** The state that the catalog should have. Null if the service should not be registered. */
  #wanted: Publication | null = null;
  /** The state that an edge last confirmed. Undefined if it is unknown, as after a failed request. */
  #published: Publication | null | undefined;
  /** The publication to which the instance's identity belongs. */
  #registered: Publication | null = null;
  #instance: Instance = STARTING;
  #standby: Standby | null = null;
  #hubId = "";
  #socket: HubSocket | null = null;
  #socketToken: string | null = null;
  #edge = 0;
  #failures = 0;
  #loggedReason: string | null = null;
  #timer: NodeJS.Timeout | undefined;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(clusterId: string, upstream: Upstream, context: AgentContext) {
    this.#clusterId = clusterId;
    this.#upstream = upstream;
    this.#context = context;
    const report = async (): Promise<object | null> => (this.#standby ? null : (this.#wanted?.heartbeat ?? null));
    const identity = (): number | null => identityOf(this.#instance);
    this.#spare = new SpareHeartbeats({
      ...context,
      clusterId,
      ttlMs: TTL_MS,
      allEdges: () => context.edges,
      report,
      identity,
    });
  }

  get isWithdrawn(): boolean {
    return this.#wanted === null && this.#published === null;
  }

  /**
   * Publishes the service, or removes it if `publication` is null. Returns the error if the federation refuses the
   * service. A failed publication is retried.
   */
  set(publication: Publication | null): Promise<ConsulError | null> {
    this.#wanted = publication;
    return this.#enqueue(() => this.#sync(), 0);
  }

  /** Steps run one at a time, so that an older state cannot overtake a newer one. */
  #enqueue(step: () => Promise<void>, nextMs: number): Promise<ConsulError | null> {
    const done = this.#queue.then(step).then(
      () => {
        this.#failures = 0;
        this.#loggedReason = null;
        this.#schedule(this.#standby ? STANDBY_POLL_MS : nextMs);
        return null;
      },
      (error: unknown) => {
        const reason = reasonOf(error);
        if (reason !== this.#loggedReason) this.#context.log("unreachable", `${this.#clusterId}: ${reason}`);
        this.#loggedReason = reason;
        this.#failures += 1;
        this.#advance({ type: "failed" });
        // A refused withdrawal is repeated only if the token has worked before, because it may be renewed. Otherwise the
        // TTL takes the cluster out of traffic, if it exists.
        const isFinal = isRefusal(error) && !(error.status === 403 && this.#hubId !== "");
        this.#published = this.#wanted === null && isFinal ? null : undefined;
        this.#schedule(Math.min(HEARTBEAT_MS, RETRY_MS * this.#failures));
        return isRefusal(error) ? error : null;
      },
    );
    this.#queue = done;
    return done;
  }

  #schedule(afterMs: number): void {
    clearTimeout(this.#timer);
    if (this.isWithdrawn) return;
    const step = (): Promise<void> => this.#sync().then(() => this.#heartbeat());
    this.#timer = setTimeout(() => this.#enqueue(step, HEARTBEAT_MS), afterMs).unref();
  }

  #advance(event: InstanceEvent): void {
    this.#instance = next(this.#instance, event);
  }

  async #sync(): Promise<void> {
    if (this.#socket?.closing?.code === REPLACED) this.#standBy();
    const wanted = this.#wanted;
    if (wanted === this.#published) return;
    if (wanted === null) return this.#withdraw();
    if (this.#standby) this.#advance(await this.#standby.observe());
    if (this.#instance.phase === "standing_by") return;
    // A change gets a new identity. If its answer is lost, the old one would make this agent stand by for itself.
    if (wanted !== this.#registered && !this.#standby && (await this.#holdsService())) this.#instance = STARTING;
    try {
      const response = await this.#send("publish", JSON.stringify(wanted));
      const { hub_id, registration } = (await response.json()) as { hub_id: string; registration: number };
      this.#hubId = hub_id;
      this.#advance({ type: "accepted", registration });
    } catch (error) {
      if (error instanceof ConsulError && error.status === 412) return this.#standBy();
      throw error;
    }
    this.#spare.confirmed(steadyNow());
    this.#confirm(wanted);
  }

  /** A registration without an identity would replace a successor that this agent has not noticed. False if in doubt. */
  async #holdsService(): Promise<boolean> {
    const identity = identityOf(this.#instance);
    if (identity === null) return false;
    const cluster = await this.#upstream
      .call(`/api/clusters/${encodeURIComponent(this.#clusterId)}`, { signal: AbortSignal.timeout(LOOKUP_WITHIN_MS) })
      .then((response) => response.json() as Promise<ClusterView>)
      .catch(() => null);
    return cluster?.registration === identity;
  }

  async #withdraw(): Promise<void> {
    this.#disconnect();
    this.#standby?.close();
    if (!this.#standby) await this.#send(`withdraw/${this.#clusterId}`);
    this.#instance = STARTING;
    this.#confirm(null);
  }

  #confirm(publication: Publication | null): void {
    this.#published = publication;
    this.#registered = publication;
    this.#standby?.close();
    this.#standby = null;
  }

  #send(path: string, body: string | null = null): Promise<Response> {
    const identity = identityOf(this.#instance);
    const query = identity === null ? "" : `?registration=${identity}`;
    return this.#upstream.call(`/v1/mpreg/${path}${query}`, { method: "PUT", body });
  }

  #standBy(): void {
    const registration = identityOf(this.#instance);
    this.#disconnect();
    this.#published = undefined;
    this.#advance({ type: "replaced", registration, byAgent: true });
    if (this.#standby) return;
    this.#standby = new Standby(this.#context, this.#clusterId, registration);
    this.#context.log("replaced", `${this.#clusterId} was registered by another agent, so this one stands by`);
  }

  async #heartbeat(): Promise<void> {
    if (!this.#published || this.#context.stop.aborted) return;
    const { registration: cluster, heartbeat } = this.#published;
    if (await isSuperseded(this.#socketToken, this.#context.token)) this.#disconnect();
    if (this.#socket?.closing !== null) this.#socket = await this.#connect(cluster);
    const sentAt = steadyNow();
    const registration = identityOf(this.#instance);
    const answer = await this.#socket?.ask("heartbeat", { ...heartbeat, registration }).catch(() => null);
    if (answer?.status === 200) return this.#spare.confirmed(sentAt, answer);
    // The cluster has moved, was removed or was replaced, or no WebSocket gets through.
    this.#disconnect();
    this.#published = undefined;
    await this.#sync();
  }

  async #connect(cluster: object): Promise<HubSocket | null> {
    const { edges, token } = this.#context;
    this.#socketToken = await token();
    const socket = await HubSocket.open(`${edges[this.#edge]}/hubs/${this.#hubId}/api/agent`, this.#socketToken);
    if (socket === null) this.#edge = (this.#edge + 1) % edges.length;
    const answer = await socket
      ?.ask("register", { cluster, registration: identityOf(this.#instance) })
      .catch(() => null);
    if (answer && answer.status < 300)
      this.#advance({ type: "accepted", registration: answer.body?.registration as number });
    // The hub closes the socket when an operator removes the cluster, or another agent registers it.
    socket?.ended.addEventListener("abort", () => this.#socket === socket && this.#schedule(Math.random() * RETRY_MS));
    return socket;
  }

  #disconnect(): void {
    this.#socket?.close();
    this.#socket = null;
  }
}

function isRefusal(error: unknown): error is ConsulError {
  return error instanceof ConsulError && ((error.status < 500 && error.status !== 429) || error.status === 507);
}
