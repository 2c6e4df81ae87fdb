/** Answers a visit's questions with the edge's routing decisions, and passes its reports to the isolate. */

import { MIN_FEED_INTERVAL_MS } from "../../../../hub-core/base/config/proxy-limits.ts";
import type { Problem } from "../../../../hub-core/base/problem.ts";
import { reportDelayMs } from "../../../../hub-core/base/time/freshness.ts";
import type { ClusterId, DurationMs } from "../../../../hub-core/base/types.ts";
import { noActiveCluster, type RouteAnswer, type RouteQuestion } from "../../../../hub-core/catalog/routing/index.ts";
import type { Target } from "../../../../lib/proxy/candidates.ts";
import { isFiltered, isSteered, type ProxyCall, spillableOf } from "../../../../lib/proxy/constraints.ts";
import { isOfCloudflare } from "../../../../lib/proxy/ending.ts";
import type { AttemptEnd } from "../../../../lib/proxy/failover.ts";
import { supplyOf } from "../../../../lib/proxy/filters.ts";
import type { Leases } from "../../../../lib/proxy/pipeline.ts";
import {
  callerStats,
  type ServiceStats,
  type StatsByService,
  visitorStats,
} from "../../../../lib/proxy/service-stats.ts";
import type { Spillable } from "../../../../lib/proxy/spilling/queues.ts";
import type { Trail } from "../../../../lib/proxy/trail.ts";
import { stickyKeyOf } from "../../../../lib/visit/affinity.ts";
import type { VisitRules } from "../../../../lib/visit/rules.ts";
import type { VisitSource } from "../../../../lib/visit/source.ts";
import type { Visit } from "../../../../lib/visit/visit.ts";
import type { Call } from "../../filters/edge-env.ts";
import { decisionOf } from "../routing/route/index.ts";
import { CANDIDATES, Destinations, reachFor } from "./destinations.ts";
import { EdgeHealth } from "./health.ts";
import { areLastResortsNext, judgeLastResort, lastResortsOf, mayResort, requestChecks } from "./last-resorts.ts";
import { learnPath } from "./path-learning.ts";

interface Asked {
  readonly call: ProxyCall;
  readonly question: RouteQuestion;
  readonly trail: Trail;
  /** True if the request may use the service's tunnels and private networks. */
  readonly isPublic: boolean;
  /** True if the caller has stated a visitor. */
  readonly isVisit: boolean;
  readonly visit: Visit;
  readonly rules: Pick<VisitRules, "positionSteers" | "triesLastResorts">;
  readonly cf: Request["cf"];
}

export class EdgeSource implements VisitSource {
  readonly trail: Trail;
  readonly spillable: Spillable | undefined;
  readonly health: EdgeHealth | undefined;
  readonly #c: Call;
  readonly #allStats: StatsByService;
  readonly #asked: Asked;
  /** The caller's question, with what this isolate has learned. */
  readonly #question: RouteQuestion;
  /** Set by `rank`, unless the router names no cluster. */
  #destinations: Destinations | undefined;
  /** No last resort follows an application's own answer. */
  #hasAnswer = false;

  constructor(c: Call, asked: Asked) {
    const { call, question, trail, isPublic, isVisit } = asked;
    this.#c = c;
    this.#asked = asked;
    this.#allStats = isVisit ? visitorStats : callerStats;
    this.trail = trail;
    this.spillable = spillableOf(call);
    this.#question = {
      ...c.env.paths.informed(question, true),
      limit: this.#allStats.breadth(trail.namespace, trail.service, CANDIDATES, Date.now()),
      ...(isPublic && c.env.tunnels && { tunnels: true }),
    };
    this.health = isVisit ? new EdgeHealth(c.env, this, call.query, reachFor(c.env, isPublic)) : undefined;
  }

  get method(): string {
    return this.#asked.visit.method;
  }

  get stats(): ServiceStats {
    return this.#allStats.of(this.trail.namespace, this.trail.service, this.#c.env.clock.now());
  }

  get destinations(): Destinations | undefined {
    return this.#destinations;
  }

  get decision(): RouteAnswer | undefined {
    return this.#destinations?.decision;
  }

  /** The router's answer without last resorts, if the decision names only those. */
  get refusal(): Problem | undefined {
    const { decision } = this;
    if (!decision?.refusal) return undefined;
    return { ...decision.refusal, extra: { ...decision.refusal.extra, synced: this.staleMs === undefined } };
  }

  get staleMs(): DurationMs | undefined {
    const { decision } = this;
    return decision && "synced" in decision && decision.synced === false ? decision.data_age_ms : undefined;
  }

  async rank(active?: ClusterId): Promise<Target[] | Leases | Problem> {
    const { namespace, service } = this.trail;
    const { feature, client } = this.#c.env;
    if (!active || this.#destinations?.named[0]?.cluster_id !== active) {
      const orLastResorts = this.#asked.rules.triesLastResorts && mayResort(this.#c.env, this.trail);
      const question = orLastResorts ? { ...this.#question, orLastResorts } : this.#question;
      const reply = await decisionOf(this.#c, question);
      if (!reply.ok) return this.#refuse((active ? noActiveCluster(service) : reply).problem);
      this.#destinations = new Destinations(this.#c, this.#question, reply.value, this.#asked.isPublic);
    }
    const destinations = this.#destinations as Destinations;
    const { named, decision } = destinations;
    const { refusal } = this;
    if (refusal) return lastResortsOf(this.#c.env, this, [], active).length > 0 ? [] : this.#refuse(refusal);
    const leases = !active && decision.active && feature?.leases(client);
    if (leases) return { keeper: leases.keeper, source: leases.source({ namespace, service }) };
    return destinations.withSiblings(named.length > 0 ? named : await destinations.beyondNamed());
  }

  async rankOthers(than: readonly ClusterId[], active?: ClusterId): Promise<Target[]> {
    const destinations = this.#destinations;
    if (!destinations) return [];
    const mayFollow = this.#asked.rules.triesLastResorts && !this.#hasAnswer;
    if (mayFollow && areLastResortsNext(this.#c.env, this, than, active)) return [];
    return destinations.withSiblings(await destinations.others(than));
  }

  judged({ cluster_id: clusterId, hub_id: hubId }: Target, end: AttemptEnd): void {
    const { env } = this.#c;
    const { metrics } = env.telemetry;
    const destinations = this.#destinations;
    metrics.count("edge_proxy_attempts_total", 1, { outcome: end.ending });
    if (end.isEjected) metrics.count("edge_proxy_ejections_total", 1, { reason: end.ending });
    if (end.answer) this.#hasAnswer = !isOfCloudflare(end.answer);
    if (this.#asked.rules.triesLastResorts && judgeLastResort(env, clusterId, end)) return;
    if (end.isDoubtful) env.reporter.unreachable(clusterId, hubId);
    if (end.ending !== "answered" || !end.answer || !destinations || destinations.decision.active) return;
    learnPath(env, { destinations, clusterId, tookMs: end.tookMs, headers: end.answer.headers });
  }

  /** Only a drain waits for this report. The others keep the usual pace, and bring the catalog that shows a drain. */
  reportBusy(cluster: ClusterId): void {
    const { feature, sync, client, deployment } = this.#c.env;
    const mayBeDrained = sync.held?.mirror.cluster(cluster)?.record.draining ?? true;
    const usualMs = reportDelayMs(deployment.federation.settings.proxy.edgeFreshnessMs ?? MIN_FEED_INTERVAL_MS);
    feature?.traffic.noteBusy(cluster, mayBeDrained);
    sync.reportNext(client, mayBeDrained ? 0 : usualMs);
  }

  async count(status: number, tried: readonly ClusterId[], tookMs: DurationMs): Promise<void> {
    const { call, question, trail, rules, cf, isVisit, visit } = this.#asked;
    const { namespace, service } = trail;
    const { feature } = this.#c.env;
    if (isVisit) feature?.visited({ namespace, service, question, visitor: stickyKeyOf(visit), status, tried });
    // A caller of plain `/proxy` may be anybody, so one that picks its cluster affects neither a canary nor an alert.
    const isPicked = !isVisit && isSteered(call.query);
    const shortage = tried.length === 0 && status === 503 ? await this.#shortageOf(isPicked) : null;
    // A visitor's error has only an id, under which an operator must find the reason.
    if (tried.length === 0 && !shortage) return this.health?.reportTrouble();
    feature?.proxied({
      namespace,
      service,
      trail,
      status,
      tried,
      tookMs,
      // The filter may be mistyped, so such a visit must raise no error rate.
      isSteered: isPicked || shortage === "none" || (call.position !== null && rules.positionSteers),
      ...(tried.length > 0 && this.health?.canaryMarks),
      isVisit,
      country: cf?.country,
    });
  }

  #refuse(problem: Problem): Problem {
    if (this.#asked.isVisit && problem.code === "no_eligible_cluster") requestChecks(this.#c.env, this.trail);
    return problem;
  }

  /**
   * Why no cluster was tried: those that the request allows are `down`, or a visit's filter fits `none`. Null if the request
   * must not count, because a client can invent services and namespaces, and a caller of plain `/proxy` also filters.
   */
  async #shortageOf(isPicked: boolean): Promise<"down" | "none" | null> {
    const { namespace, service } = this.trail;
    const { env } = this.#c;
    const { isVisit, call } = this.#asked;
    // Healthy standbys do not help a caller that only the active cluster may serve.
    const lacksActive = !isPicked && env.feature?.rules?.isSingleActive(namespace, service) === true;
    if (lacksActive && !isFiltered(call.query)) return "down";
    const held = await env.mirrored(service);
    const supply = held && supplyOf(isVisit ? call.query : null, this.trail, held);
    if (supply === "serving") return lacksActive ? "down" : null;
    return supply;
  }
}
