/** Gives a visit the hubs' findings from the edge's replica, and puts its samples into the next sync. */

import type { ClusterId } from "../../../../hub-core/base/types.ts";
import { armsOf, type WithheldBy, withheldBy } from "../../../../hub-core/catalog/routing/index.ts";
import { clustersServing } from "../../../../hub-core/catalog/view/service-health.ts";
import type { RouteQuery } from "../../../../lib/http/route-query.ts";
import type { Target } from "../../../../lib/proxy/candidates.ts";
import type { Reach } from "../../../../lib/proxy/endpoint.ts";
import { type CanaryMarks, VisitFilters } from "../../../../lib/proxy/filters.ts";
import type { ServiceStats } from "../../../../lib/proxy/service-stats.ts";
import type { Trail } from "../../../../lib/proxy/trail.ts";
import { Endpoints } from "../../../../lib/visit/endpoints.ts";
import { Sampler } from "../../../../lib/visit/sampler.ts";
import type { ClusterStanding, HealthSource } from "../../../../lib/visit/source.ts";
import type { EdgeBindings } from "../../filters/edge-env.ts";
import type { Destinations } from "./destinations.ts";
import { lastResortsOf } from "./last-resorts.ts";
import { pinnedAtEdge, standingAtEdge } from "./sessions.ts";

/** The parts of the request's source that this one reads. */
interface Request {
  readonly trail: Trail;
  readonly method: string;
  readonly stats: ServiceStats;
  /** Undefined until the router has named a cluster. */
  readonly destinations: Destinations | undefined;
}

/** The state that an isolate keeps for a visited service. */
interface Kept {
  readonly sampler: Sampler;
  /** `endpoints` is valid while all of `basis` stays the same. */
  known?: { readonly basis: readonly unknown[]; readonly endpoints: Endpoints };
  readonly filters: VisitFilters;
}

const kept = new WeakMap<ServiceStats, Kept>();

export class EdgeHealth implements HealthSource {
  readonly #env: EdgeBindings;
  readonly #request: Request;
  readonly #query: RouteQuery;
  readonly #reach: Reach;

  constructor(env: EdgeBindings, request: Request, query: RouteQuery, reach: Reach) {
    this.#env = env;
    this.#request = request;
    this.#query = query;
    this.#reach = reach;
  }

  get isCutOff(): boolean {
    return this.#env.sync.isSilent;
  }

  get endpoints(): Endpoints {
    const { sync, feature } = this.#env;
    const { namespace, service } = this.#request.trail;
    const mirror = sync.held?.mirror;
    const basis = [mirror, mirror?.version, feature?.findings, feature?.rules];
    const own = this.#kept;
    if (!own.known?.basis.every((part, at) => part === basis[at])) {
      const isJudged = feature?.rules?.declared(namespace, service)?.passive_health !== false;
      const clusters = mirror ? clustersServing(mirror, namespace, service) : [];
      const findings = (isJudged && feature?.findings) || {};
      own.known = { basis, endpoints: new Endpoints({ namespace, service }, clusters, findings, this.#reach) };
    }
    return own.known.endpoints;
  }

  get sampler(): Sampler {
    return this.#kept.sampler;
  }

  get stickyKey(): string | undefined {
    return this.#query.sticky;
  }

  get restriction(): HealthSource["restriction"] {
    const canary = this.hasCanary() ? this.#env.sync.held : null;
    return this.#kept.filters.restrictionOf(this.#query, this.#request.trail, canary);
  }

  /** How a running canary treats the visit's figures. */
  get canaryMarks(): CanaryMarks | null {
    const { method, trail } = this.#request;
    const canary = this.hasCanary() ? this.#env.sync.held : null;
    return canary && this.#kept.filters.marksOf(method, this.#query, trail, canary);
  }

  get isJudged(): boolean {
    return this.#env.feature?.findings.usual_times !== undefined;
  }

  rankAtOnce(than: readonly ClusterId[], active?: ClusterId): Target[] {
    const { destinations } = this.#request;
    if (!destinations) return [];
    const others = active
      ? destinations.named.filter(({ cluster_id }) => !than.includes(cluster_id))
      : destinations.othersAtOnce(than);
    return destinations.withSiblings(others);
  }

  lastResorts(than: readonly ClusterId[], active?: ClusterId): Target[] {
    return lastResortsOf(this.#env, this.#request, than, active);
  }

  standing(cluster: ClusterId): ClusterStanding {
    return standingAtEdge(this.#env, this.#request.trail, cluster, () => this.rankAtOnce([]));
  }

  withheldBy(id: ClusterId): WithheldBy | null {
    const { held } = this.#env.sync;
    return held && withheldBy(held.mirror, held.splits, this.#request.trail, id, this.#request.destinations?.question);
  }

  hasCanary(): boolean {
    const { namespace, service } = this.#request.trail;
    const arms = armsOf(this.#env.sync.held?.splits ?? {}, namespace, service);
    return arms?.some(({ canary }) => canary === "running") ?? false;
  }

  pinned(value: string): Promise<Target | undefined> {
    return pinnedAtEdge(this.#env, this.#request.trail, this.#query, this.#reach, value);
  }

  keepFresh(): void {
    this.#env.sync.reportSoon(this.#env.client);
  }

  reportUnreachable({ cluster_id, hub_id }: Target): void {
    this.#env.reporter.unreachable(cluster_id, hub_id);
  }

  /** This plans no sync, because one follows the end of the request. */
  reportTrouble(): void {
    const trouble = this.#request.trail.trouble(Date.now());
    if (trouble) this.#env.feature?.traffic.troubled.add(trouble);
  }

  countBroken(cluster: ClusterId): void {
    const { namespace, service } = this.#request.trail;
    const series = { namespace, service, site: "", cluster, isVisit: true, ...this.canaryMarks };
    this.#env.feature?.traffic.countBroken(series, Date.now());
    this.keepFresh();
  }

  hasRoomForSample(): boolean {
    const { namespace, service } = this.#request.trail;
    return this.#env.feature?.traffic.hasRoomForSample(namespace, service) ?? false;
  }

  sample(...[sample, isUrgent]: Parameters<HealthSource["sample"]>): void {
    this.#env.feature?.traffic.sample(sample, isUrgent);
    if (isUrgent) this.keepFresh();
  }

  keep(work: Promise<void>): void {
    this.#env.keep(work);
  }

  get #kept(): Kept {
    const { stats } = this.#request;
    if (!kept.has(stats)) kept.set(stats, { sampler: new Sampler(), filters: new VisitFilters() });
    return kept.get(stats) as Kept;
  }
}
