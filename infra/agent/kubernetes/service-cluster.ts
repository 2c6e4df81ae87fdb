/**
 * Keeps the cluster of one Service in its wanted state. Each round compares that state with what the edge has confirmed, so a
 * request that fails is simply made again in a later round.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { ProblemError } from "../../../client/errors.ts";
import type { Registration } from "../../../hub-core/sites/declaration/registrations.ts";
import type { AgentContext } from "../part.ts";
import { withHealth } from "../probe.ts";
import { Tunnel } from "../tunnel/tunnel.ts";
import type { Settings } from "./annotations.ts";
import { PodChecker, type Pods } from "./pods.ts";

const CHECK_INTERVAL_MS = 2_000;
const LONGEST_PAUSE_MS = 10_000;
const HEARTBEATS_PER_TTL = 3;
/** How long a closing tunnel finishes its requests. Kubernetes kills a pod after 30 s by default. */
const TUNNEL_DRAIN_MS = 25_000;

export interface Wanted {
  readonly registration: Registration;
  readonly settings: Settings;
  /** Null for a Service that never has pods. */
  readonly pods: Pods | null;
  /** The URL to which a tunnel leads, if the Service has one. */
  readonly tunnel: string | null;
}

/** Rejects with `ProblemError` if the edge refuses. */
export type EdgeCall = (method: string, path: string, body?: object) => Promise<unknown>;

export interface ServiceClusterOptions extends AgentContext {
  readonly id: string;
  readonly call: EdgeCall;
  /** The cluster as an earlier run of the agent has left it in the catalog. */
  readonly found: { readonly state: string } | null;
  readonly onRemoved: () => void;
}

interface Condition {
  readonly state: "serving" | "draining" | "unhealthy";
  readonly reason?: string;
}

export class ServiceCluster {
  readonly #options: ServiceClusterOptions;
  readonly #path: string;
  readonly #checker = new PodChecker();
  /** Null: the cluster is to be removed. */
  #wanted: Wanted | null;
  #changed = new AbortController();
  #mayExist: boolean;
  // These three hold what the edge has confirmed. They are null during a request, which may take effect even if it fails.
  #registration: object | null = null;
  #isDrained: boolean | null;
  #heartbeat: { readonly healthy: boolean; readonly at: number } | null = null;
  #tunnel: { readonly url: string; readonly link: Tunnel } | null = null;
  #logged = "";

  constructor(wanted: Wanted | null, options: ServiceClusterOptions) {
    this.#wanted = wanted;
    this.#options = options;
    this.#path = `/api/clusters/${encodeURIComponent(options.id)}`;
    this.#mayExist = options.found !== null;
    // A cluster in maintenance may also be drained, but its state does not show that. Null means unknown.
    this.#isDrained = options.found?.state === "maintenance" ? null : options.found?.state === "draining";
  }

  want(wanted: Wanted | null): void {
    if (isDeepStrictEqual(wanted, this.#wanted)) return;
    this.#wanted = wanted;
    this.wake();
  }

  wake(): void {
    this.#changed.abort();
  }

  /** Reconciles the cluster in a loop until it is removed or the agent stops. */
  async run(): Promise<void> {
    const { stop, onRemoved } = this.#options;
    for (let failures = 0; !stop.aborted; ) {
      if (this.#changed.signal.aborted) this.#changed = new AbortController();
      try {
        await (this.#wanted === null ? this.#remove() : this.#reconcile(this.#wanted));
        failures = 0;
      } catch (error) {
        failures += 1;
        if (isUnknown(error)) this.#forget();
        else if (!stop.aborted) this.#log("refused", `cannot be updated: ${(error as Error).message}`);
      }
      if (this.#wanted === null && !this.#mayExist) {
        onRemoved();
        break;
      }
      const pauseMs = Math.min(LONGEST_PAUSE_MS, intervalOf(this.#wanted) * Math.max(1, failures));
      // The jitter spreads the checks of Services that were listed together.
      await sleep(pauseMs * (0.75 + Math.random() / 4), null, { signal: this.#changed.signal }).catch(() => null);
    }
    await this.#tunnel?.link.close(TUNNEL_DRAIN_MS);
  }

  async #reconcile(wanted: Wanted): Promise<void> {
    const { state, reason } = await this.#conditionOf(wanted);
    // Register a new cluster only once it is serving, because it gets traffic immediately.
    if (!this.#mayExist && state !== "serving") return this.#log("waiting", `is not registered yet: ${reason}`);
    // An agent without a connection reports nothing, because another replica may have one. Otherwise the TTL runs out.
    if (!(await this.#keepTunnel(wanted.tunnel)) && state === "serving")
      return this.#log("waiting", "has no open tunnel");
    const healthy = state !== "unhealthy";
    await this.#register(wanted, healthy);
    if (state === "draining") await this.#setDrained(true);
    // Report a draining cluster as healthy. Otherwise hubs would treat rollouts as flapping and delay its return.
    await this.#sendHeartbeat(wanted.settings, healthy);
    if (state !== "draining") await this.#setDrained(false);
    this.#log(state, reason === undefined ? `is ${state}` : `is ${state}: ${reason}`);
  }

  /** Returns whether requests can arrive. Throws `ProblemError` if the edges refuse the tunnel. */
  async #keepTunnel(url: string | null): Promise<boolean> {
    const { id: clusterId, namespace } = this.#options;
    const old = this.#tunnel;
    if (url !== (old?.url ?? null)) {
      this.#tunnel =
        url === null ? null : { url, link: new Tunnel(this.#options, { clusterId, namespace, endpoints: [url] }) };
      this.#tunnel?.link.open();
    }
    try {
      await this.#tunnel?.link.opened(AbortSignal.timeout(CHECK_INTERVAL_MS));
    } finally {
      if (old !== this.#tunnel) void old?.link.close(TUNNEL_DRAIN_MS);
    }
    return this.#tunnel?.link.isOpen ?? true;
  }

  async #conditionOf({ settings, pods }: Wanted): Promise<Condition> {
    if (settings.drain) return { state: "draining", reason: "it has the annotation mpreg.dev/drain" };
    if (pods === null) return { state: "serving" };
    if (pods.ready.length === 0) {
      if (!pods.hasUnready) return { state: "draining", reason: "its pods are terminating or gone" };
      // If the cluster is already drained, unready pods are probably a rollout's new pods, so do not report a failure.
      return { state: this.#isDrained ? "draining" : "unhealthy", reason: "no pod is ready" };
    }
    const problem = settings.health === "none" ? null : await this.#checker.problemOf(pods.ready, settings);
    return problem === null ? { state: "serving" } : { state: "unhealthy", reason: problem };
  }

  async #register({ registration, settings }: Wanted, healthy: boolean): Promise<void> {
    if (isDeepStrictEqual(registration, this.#registration)) return;
    this.#mayExist = true;
    this.#registration = null;
    this.#heartbeat = null;
    await this.#options.call(
      "POST",
      "/api/clusters",
      withHealth(registration, { services: { [settings.service]: { healthy } } }),
    );
    this.#registration = registration;
  }

  async #setDrained(isDrained: boolean): Promise<void> {
    if (isDrained === this.#isDrained) return;
    this.#isDrained = null;
    await this.#options.call("POST", `${this.#path}/${isDrained ? "drain" : "undrain"}`);
    this.#isDrained = isDrained;
  }

  async #sendHeartbeat({ service, ttl }: Settings, healthy: boolean): Promise<void> {
    const at = performance.now();
    if (this.#heartbeat?.healthy === healthy && at - this.#heartbeat.at < (ttl * 1_000) / HEARTBEATS_PER_TTL) return;
    this.#heartbeat = null;
    await this.#options.call("PUT", `${this.#path}/heartbeat`, { services: { [service]: { healthy } } });
    this.#heartbeat = { healthy, at };
  }

  async #remove(): Promise<void> {
    if (!this.#mayExist) return;
    this.#registration = null;
    await this.#options.call("DELETE", this.#path);
    this.#forget();
    this.#log("left", "is removed");
  }

  #forget(): void {
    this.#mayExist = false;
    this.#registration = null;
    // The 404 may have come from a lagging hub, so the cluster may still exist and be drained. Mark that as unknown, so
    // that it is undrained later.
    if (this.#isDrained) this.#isDrained = null;
  }

  #log(event: string, predicate: string): void {
    const { id, log } = this.#options;
    if (predicate !== this.#logged) log(event, `${id} ${predicate}`, { cluster_id: id });
    this.#logged = predicate;
  }
}

/** Each round also sends the heartbeat, so a check's own interval must not exceed that of the heartbeats. */
function intervalOf(wanted: Wanted | null): number {
  if (wanted === null || typeof wanted.settings.health === "string") return CHECK_INTERVAL_MS;
  const { health, ttl } = wanted.settings;
  return Math.min(health.interval_ms ?? CHECK_INTERVAL_MS, (ttl * 1_000) / HEARTBEATS_PER_TTL);
}

function isUnknown(error: unknown): boolean {
  return error instanceof ProblemError && error.code === "cluster_unknown";
}
