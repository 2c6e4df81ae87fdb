/** A source gives a visit the federation's ranking, and takes its reports. It serves one request to one service. */

import type { Problem } from "../../hub-core/base/problem.ts";
import { type ClusterId, type DurationMs, invariant } from "../../hub-core/base/types.ts";
import type { RouteAnswer, RouteTarget, WithheldBy } from "../../hub-core/catalog/routing/index.ts";
import type { TrafficOutbox } from "../../hub-core/services/traffic/batches.ts";
import type { Findings } from "../../hub-core/services/traffic/findings.ts";
import type { Sample } from "../../hub-core/services/traffic/samples.ts";
import type { Target } from "../proxy/candidates.ts";
import type { AttemptEnd, Outcome } from "../proxy/failover.ts";
import type { Failure, Leases } from "../proxy/pipeline.ts";
import type { ServiceStats } from "../proxy/service-stats.ts";
import type { Spillable } from "../proxy/spilling/queues.ts";
import type { Trail } from "../proxy/trail.ts";
import type { Endpoints } from "./endpoints.ts";
import type { Sampler } from "./sampler.ts";

/** The hubs' findings, and the outbox of the next report, as an isolate holds them. */
export interface HubExchange {
  readonly findings: Findings;
  readonly traffic: Pick<TrafficOutbox, "troubled" | "countBroken" | "noteBusy" | "hasRoomForSample" | "sample">;
}

export interface VisitSource {
  readonly trail: Trail;
  /** This isolate's observations of the service's endpoints. They are read only after `rank` has found the service. */
  readonly stats: ServiceStats;
  /** Undefined if the request ignores load. */
  readonly spillable: Spillable | undefined;
  /** The latest routing decision, if the source's decisions have ids. */
  readonly decision?: StatedDecision | undefined;
  /** The router's refusal, if `decision` names only last resorts. The visitor gets it if none can be reached. */
  readonly refusal?: Problem | undefined;
  /** The age of the catalog behind `decision`, if that catalog is not in sync. */
  readonly staleMs?: DurationMs | undefined;
  /** Some values of the rules need it. `rules.ts` names them. */
  readonly health?: HealthSource | undefined;
  /**
   * Returns the best endpoints, or why the router has none. For a `single_active` service it returns the leases, and is
   * called again with the active cluster. A source that asks over HTTP may throw instead.
   */
  rank(active?: ClusterId): Promise<Target[] | Leases | Problem>;
  /** Returns the best endpoints of the other clusters. */
  rankOthers(than: readonly ClusterId[], active?: ClusterId): Target[] | Promise<Target[]>;
  /** Reports the end of an attempt. */
  judged(target: Target, end: AttemptEnd): void;
  /** Reports that the visitor gets an error with `status` instead of a cluster's response. */
  refused?(failure: Failure, status: number, outcome: Outcome | null): void;
  /** Reports that a long request is still under way at the cluster, so that `drain --wait` waits for it. */
  reportBusy?(cluster: ClusterId): void;
  /** Adds the request to the traffic figures. */
  count?(status: number, tried: readonly ClusterId[], tookMs: DurationMs): void | Promise<void>;
}

export type StatedDecision = Pick<RouteAnswer, "service" | "decision_id"> & {
  readonly chosen: Pick<RouteTarget, "url">;
};

/**
 * - `usable`: the cluster may keep the visitors that it has.
 * - `failing`: its checks fail, so it is tried only as a last resort.
 * - `closed`: an operator has taken it out of use, or it is gone.
 */
export type ClusterStanding = "usable" | "failing" | "closed";

/** A source's own copy of the catalog, and its calls to the hubs. The copy may be replaced while a request waits. */
export interface HealthSource {
  /** True while no hub answers, so that the copy may be outdated. */
  readonly isCutOff: boolean;
  /** The service's endpoints, with the hubs' cautions. */
  readonly endpoints: Endpoints;
  readonly sampler: Sampler;

  /** Ranks as `rankOthers` does, but never waits. */
  rankAtOnce(than: readonly ClusterId[], active?: ClusterId): Target[];
  /** The endpoints that the router leaves out although no operator has closed them. */
  lastResorts(than: readonly ClusterId[], active?: ClusterId): Target[];
  standing(cluster: ClusterId): ClusterStanding;
  /** Why the router keeps this visit from the cluster's version, or null. */
  withheldBy(cluster: ClusterId): WithheldBy | null;
  hasCanary(): boolean;
  /** The endpoint that the value of an affinity cookie names. */
  pinned(value: string): Promise<Target | undefined>;

  /** Waits for an update if the copy is old. An edge's decisions do that themselves.
   * With `needsNext`, only an update that starts after this call is enough. */
  awaitRecent?(needsNext?: boolean): Promise<void>;
  /** Starts an update, unless the last one was too recent. */
  keepFresh(): void;

  /** Asks the cluster's hub to check it. */
  reportUnreachable(target: Target): void;
  /** Reports the trail if the request has failed, was retried or is slow. */
  reportTrouble(): void;
  /** Corrects the traffic figures, because the body of a response has failed. */
  countBroken(cluster: ClusterId): void;
  /** The key that the caller has given. All visits with it go to one cluster, so they count as those of one visitor. */
  readonly stickyKey?: string | undefined;
  /** What the visit's filter means for its samples. Undefined without a filter. */
  readonly restriction?: Pick<Sample, "isSteered"> | undefined;
  /** False at an edge that has no findings from a hub. No hub may then judge its samples. */
  readonly isJudged: boolean;
  hasRoomForSample(): boolean;
  /** An urgent sample is worth a call to the hubs before one is due. */
  sample(sample: Sample, isUrgent: boolean): void;
  /** Keeps a Worker running until `work` is done. */
  keep(work: Promise<void>): void;
}

export function healthOf({ health }: VisitSource): HealthSource {
  invariant(health !== undefined, "the source has what its rules need");
  return health;
}
