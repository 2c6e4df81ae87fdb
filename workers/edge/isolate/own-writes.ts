/**
 * Provides read-your-writes for routing. It tracks writes through this isolate that the mirror may not contain yet, so
 * that affected routes are decided by a hub.
 */
import type { ClusterId, DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { ClusterRecord } from "../../../hub-core/base/wire/catalog.ts";
import { LoadPacer } from "../../../hub-core/catalog/registry/health/load-pacer.ts";
import { newsOf } from "../../../hub-core/catalog/registry/owned/heartbeat-news.ts";
import type { Request as HubRequest, RequestOf } from "../../../hub-core/hub/index.ts";
import type { StubOf } from "../hub-client/index.ts";

/** Time allowed for a write to propagate to the mirrored hub. */
const TRAVEL_MS: DurationMs = 100;
const ANY = "*";
/** Beyond this many tracked clusters, all clusters are treated as changed. */
const MAX_NAMED = 256;

export class OwnWrites {
  readonly #at = new Map<ClusterId, Millis>();
  /** Frequent changes of load would keep all routes at the hubs, which publish them in batches anyway. */
  readonly #pacer = new LoadPacer();
  readonly #isCrowded: () => boolean;
  readonly #recordOf: (cluster: ClusterId) => ClusterRecord | undefined;

  constructor(isCrowded: () => boolean, recordOf: (cluster: ClusterId) => ClusterRecord | undefined) {
    this.#isCrowded = isCrowded;
    this.#recordOf = recordOf;
  }

  get isEmpty(): boolean {
    return this.#at.size === 0;
  }

  /** Wraps stubs so that they record successful writes. */
  noted(stubOf: StubOf): StubOf {
    return (hub) => {
      const stub = stubOf(hub);
      return {
        ...stub,
        ask: async (question, wait) => {
          const reply = await stub.ask(question, wait);
          if (reply.ok) this.note(question, Date.now());
          return reply;
        },
      };
    };
  }

  note(question: HubRequest, now: Millis): void {
    // Ignore heartbeats and latency reports while the hub is very busy. They are frequent, and each tracked write
    // diverts routing decisions to the hub.
    if ((question.kind === "cluster-heartbeat" || question.kind === "latency-report") && this.#isCrowded()) return;
    if (question.kind === "cluster-heartbeat" && !this.#isWorthAHub(question, now)) return;
    for (const about of clustersOf(question)) this.#at.set(this.#at.size < MAX_NAMED ? about : ANY, now);
  }

  #isWorthAHub(heartbeat: RequestOf<"cluster-heartbeat">, now: Millis): boolean {
    const record = this.#recordOf(heartbeat.clusterId);
    const news = record ? newsOf(heartbeat, record) : "none";
    return news === "major" || (news === "minor" && this.#pacer.takeToken(now));
  }

  /** Forgets the writes that a mirror refresh started at `askedAt` must contain. */
  settled(askedAt: Millis): void {
    for (const [cluster, at] of this.#at) if (at + TRAVEL_MS < askedAt) this.#at.delete(cluster);
  }

  concern(offers: (cluster: ClusterId) => boolean): boolean {
    for (const cluster of this.#at.keys()) if (cluster === ANY || offers(cluster)) return true;
    return false;
  }
}

/** The clusters whose routes a request affects. `ANY` stands for a cluster that the mirror may not know. */
function clustersOf(question: HubRequest): readonly ClusterId[] {
  switch (question.kind) {
    case "cluster-register":
    case "sites-write":
      return [ANY];
    case "latency-report":
      // Only cluster targets matter here. Latencies to hubs barely change routes and can wait for a refresh.
      return question.observations.map(({ to }) => to);
    case "cluster-heartbeat":
    case "cluster-remove":
    case "cluster-drain":
    case "cluster-undrain":
    case "cluster-maintenance":
    case "cluster-maintenance-end":
      return [question.clusterId];
    default:
      return [];
  }
}
