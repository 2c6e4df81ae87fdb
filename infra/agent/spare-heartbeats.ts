/**
 * Sends a cluster's heartbeats over HTTP, through any edge, while its socket confirms none (CLIENT-1). The cluster then
 * does not depend on how long it takes to notice a dead socket and to open another.
 */
import { Edges } from "../../client/edges.ts";
import { ifMatch } from "../../client/instance.ts";
import { steadyNow } from "../../client/steady-clock.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import type { Answer } from "./hub-socket.ts";
import type { AgentContext } from "./part.ts";

interface Beating extends Pick<AgentContext, "edges" | "token" | "stop"> {
  readonly clusterId: string;
  readonly ttlMs: DurationMs;
  /** Also has the edges that the agent has learned. They are meant only for when no configured one answers. */
  allEdges(): readonly string[];
  /** Null while the cluster should get no heartbeats. */
  report(): Promise<object | null>;
  identity?(): number | null;
  /** Called when a hub has refused this identity. */
  replaced?(identity: number | null): void;
}

export class SpareHeartbeats {
  readonly #o: Beating;
  #known: { readonly urls: string; readonly edges: Edges } | null = null;
  /** When the socket's hub last answered that it is cut off. */
  #cutOffAt = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: Beating) {
    this.#o = options;
  }

  /** A hub has accepted a heartbeat or a registration that was sent at this time. */
  confirmed(sentAt: number, answer?: Answer): void {
    // The other regions adopt the cluster of a hub that is cut off, and then wait for its heartbeats too.
    if (answer?.body?.cut_off) this.#cutOffAt = sentAt;
    this.#sendAt(answer?.body?.cut_off ? sentAt : sentAt + this.#o.ttlMs / 2);
  }

  #sendAt(at: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#send(), Math.max(0, at - steadyNow())).unref();
  }

  async #send(): Promise<void> {
    const { clusterId, ttlMs, token, stop } = this.#o;
    const timer = this.#timer;
    const sentAt = steadyNow();
    const edges = sentAt - this.#cutOffAt < ttlMs ? this.#o.edges : this.#o.allEdges();
    const identity = this.#o.identity?.() ?? null;
    const report = stop.aborted ? null : await this.#o.report().catch(() => null);
    if (report === null) return;
    if (this.#known?.urls !== edges.join()) this.#known = { urls: edges.join(), edges: new Edges({ edges, token }) };
    const init = {
      method: "PUT",
      headers: { "content-type": "application/json", ...ifMatch(identity) },
      body: JSON.stringify(report),
      signal: stop,
    };
    // The socket's own attempts report what is wrong.
    const answer = await this.#known.edges
      .send(`/api/clusters/${encodeURIComponent(clusterId)}/heartbeat`, init, { ttlMs })
      .catch(() => null);
    if (answer?.status === 412) this.#o.replaced?.(identity);
    if (this.#timer === timer) this.#sendAt(sentAt + ttlMs / 3);
  }
}
