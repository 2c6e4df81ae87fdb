/** Answers a visit's questions from the follower's catalog, and passes its reports to the follower. */

import type { ClusterId, DurationMs, Millis } from "../../hub-core/base/types.ts";
import type { WithheldBy } from "../../hub-core/catalog/routing/index.ts";
import { cohortOf } from "../../hub-core/services/canary/marks.ts";
import type { Sample } from "../../hub-core/services/traffic/samples.ts";
import type { Target } from "../../lib/proxy/candidates.ts";
import type { AttemptEnd, Outcome } from "../../lib/proxy/failover.ts";
import type { Failure, Leases } from "../../lib/proxy/pipeline.ts";
import type { Spillable } from "../../lib/proxy/spilling/queues.ts";
import { bare, Trail } from "../../lib/proxy/trail.ts";
import { stickyKeyOf } from "../../lib/visit/affinity.ts";
import type { Endpoints } from "../../lib/visit/endpoints.ts";
import type { Sampler } from "../../lib/visit/sampler.ts";
import type { ClusterStanding, HealthSource, VisitSource } from "../../lib/visit/source.ts";
import type { ServedSite, Service, SiteAsker, SiteCatalog } from "./catalog.ts";
import type { Follower, Scope } from "./follower.ts";
import { leaseSourceOf } from "./leases.ts";
import type { SiteVisit } from "./visit.ts";

export class SiteSource implements VisitSource, HealthSource {
  readonly health: HealthSource = this;
  readonly isJudged = true;
  readonly trail: Trail;
  readonly stats: Service;
  readonly spillable: Spillable;
  readonly #visit: SiteVisit;
  readonly #site: ServedSite;
  readonly #service: Service;
  readonly #follower: Follower;
  readonly #scope: Scope;
  #countedAt: Millis | undefined;

  constructor(visit: SiteVisit, site: ServedSite, service: Service, follower: Follower, scope: Scope) {
    this.#visit = visit;
    this.#site = site;
    this.#service = service;
    this.#follower = follower;
    this.#scope = scope;
    this.trail = new Trail(visit, service.namespace, service.rules.name);
    this.stats = service;
    this.spillable = { page: visit.path, sticky: service.affinity && stickyKeyOf(visit) };
  }

  get isCutOff(): boolean {
    return this.#follower.isCutOff;
  }

  get endpoints(): Endpoints {
    return this.#catalog.endpointsOf(this.#service);
  }

  get sampler(): Sampler {
    return this.#service.sampler;
  }

  async rank(active?: ClusterId): Promise<Target[] | Leases> {
    if (!active && this.#service.rules.failover === "single_active")
      return { keeper: this.#follower.leases, source: leaseSourceOf(this.#service, this.#visit.position, this.#scope) };
    // The active cluster may have registered after this catalog was made.
    if (active && this.standing(active) === "closed") await this.awaitRecent();
    return this.rankAtOnce([], active);
  }

  rankOthers(than: readonly ClusterId[], active?: ClusterId): Target[] {
    return this.rankAtOnce(than, active);
  }

  rankAtOnce(than: readonly ClusterId[], active?: ClusterId): Target[] {
    return this.#withSiblings(this.#catalog.best(this.#service, this.#asker(active), than, Date.now()));
  }

  lastResorts(than: readonly ClusterId[], active?: ClusterId): Target[] {
    return this.#withSiblings(this.#catalog.lastResorts(this.#service, this.#asker(active), than, Date.now()));
  }

  standing(cluster: ClusterId): ClusterStanding {
    return this.#catalog.standing(this.#service, cluster, Date.now());
  }

  withheldBy(cluster: ClusterId): WithheldBy | null {
    return this.#catalog.withheldBy(this.#service, cluster);
  }

  hasCanary(): boolean {
    return this.#catalog.hasCanary(this.#service);
  }

  pinned(value: string): Promise<Target | undefined> {
    return this.#catalog.pinned(this.#service, value);
  }

  awaitRecent(needsNext?: boolean): Promise<void> {
    return this.#follower.awaitRecent(this.#visit, this.#scope, needsNext);
  }

  keepFresh(): void {
    this.#follower.keepFresh(this.#scope, this.#visit.position);
  }

  judged(target: Target, { isDoubtful, isEjected, ending }: AttemptEnd): void {
    if (isDoubtful) this.reportUnreachable(target);
    if (!isEjected) return;
    const { service } = this.trail;
    this.#scope.log("warn", "site_cluster_ejected", { service, cluster_id: target.cluster_id, reason: ending });
  }

  refused(failure: Failure, status: number, outcome: Outcome | null): void {
    if (status < 500) return;
    const { host, id, method, path } = this.#visit;
    this.#scope.log("warn", "site_unanswered", {
      host,
      service: this.trail.service,
      request_id: id,
      method,
      path: bare(path),
      status,
      reason: failure,
      cluster_id: outcome?.target.cluster_id ?? null,
    });
  }

  count(status: number, tried: readonly ClusterId[], tookMs: DurationMs): void {
    const { namespace, service } = this.trail;
    const { name: site, pass } = this.#site;
    const { origin, method } = this.#visit;
    const cohort = this.hasCanary() ? cohortOf(method) : 0;
    const now = Date.now();
    // Errors that the team meets during maintenance must not raise an alarm afterwards.
    if (!pass) this.#follower.traffic.count({ namespace, service, site, cohort, tried, status, tookMs, origin }, now);
    this.#countedAt = now;
    this.reportTrouble(now);
  }

  countBroken(cluster: ClusterId): void {
    const { namespace, service } = this.trail;
    const { name: site, pass } = this.#site;
    const cohort = this.hasCanary() ? cohortOf(this.#visit.method) : 0;
    if (!pass)
      this.#follower.traffic.countBroken({ namespace, service, site, cohort, cluster }, this.#countedAt ?? Date.now());
  }

  reportUnreachable(target: Target): void {
    this.#follower.reportUnreachable(target);
  }

  reportTrouble(now: Millis = Date.now()): void {
    const trouble = this.trail.trouble(now);
    if (trouble) this.#follower.traffic.troubled.add(trouble);
    this.#updateSoon(now);
  }

  reportBusy(cluster: ClusterId): void {
    this.#follower.traffic.noteBusy(cluster, this.#catalog.mayBeDrained(cluster));
    this.#updateSoon();
  }

  hasRoomForSample(): boolean {
    return this.#follower.traffic.hasRoomForSample(this.trail.namespace, this.trail.service);
  }

  sample(sample: Sample, isUrgent: boolean): void {
    this.#follower.traffic.sample(sample, isUrgent);
    if (isUrgent) this.#updateSoon();
  }

  keep(work: Promise<void>): void {
    this.#scope.ctx.waitUntil(work);
  }

  /** A visit begins only when there is a catalog, and the follower may replace it while the visit waits. */
  get #catalog(): SiteCatalog {
    return this.#follower.catalog as SiteCatalog;
  }

  #asker(active: ClusterId | undefined): SiteAsker {
    const { position, address } = this.#visit;
    return { position, address, active, sticky: this.spillable.sticky };
  }

  #withSiblings(targets: Target[]): Target[] {
    return this.endpoints.withSiblings(targets, this.spillable.sticky ?? this.#visit.address);
  }

  #updateSoon(now?: Millis): void {
    this.#follower.updateSoon(this.#scope, this.#visit.position, now);
  }
}
