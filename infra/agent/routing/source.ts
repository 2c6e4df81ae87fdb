/** Answers a visit's questions with the agent's router. */

import type { LocalRouter } from "../../../client/local/router.ts";
import type { PathLearner } from "../../../client/paths/learner.ts";
import type { RouteQuery } from "../../../client/route.ts";
import type { Decision } from "../../../client/typed.ts";
import { isHttp } from "../../../hub-core/base/network/endpoint-address.ts";
import type { ClusterId } from "../../../hub-core/base/types.ts";
import { clustersIn, type Target, withSiblings } from "../../../lib/proxy/candidates.ts";
import { type ProxyCall, spillableOf } from "../../../lib/proxy/constraints.ts";
import { endpointOf } from "../../../lib/proxy/endpoint.ts";
import type { AttemptEnd } from "../../../lib/proxy/failover.ts";
import type { Leases } from "../../../lib/proxy/pipeline.ts";
import { callerStats, type ServiceStats } from "../../../lib/proxy/service-stats.ts";
import type { Spillable } from "../../../lib/proxy/spilling/queues.ts";
import type { Trail } from "../../../lib/proxy/trail.ts";
import type { VisitSource } from "../../../lib/visit/source.ts";

interface Asked {
  readonly call: ProxyCall;
  readonly query: RouteQuery;
  readonly trail: Trail;
  /** An agent runs inside the private network, so it uses private addresses unless the federation forbids them. */
  readonly mayBePrivate: boolean;
  leases(): Leases;
}

export class AgentSource implements VisitSource {
  readonly trail: Trail;
  readonly spillable: Spillable | undefined;
  decision: Decision | undefined;
  readonly #router: LocalRouter;
  readonly #learner: PathLearner;
  readonly #asked: Asked;
  /** The round trips that this machine has measured. */
  readonly #own: ReturnType<PathLearner["own"]>;

  constructor(router: LocalRouter, learner: PathLearner, asked: Asked) {
    this.#router = router;
    this.#learner = learner;
    this.#asked = asked;
    this.#own = learner.own(asked.query);
    this.trail = asked.trail;
    this.spillable = spillableOf(asked.call);
  }

  get stats(): ServiceStats {
    return callerStats.of(this.trail.namespace, this.trail.service, Date.now());
  }

  /** Throws `ProblemError` if there is no route. */
  async rank(active?: ClusterId): Promise<Target[] | Leases> {
    if (!active || this.decision?.chosen.cluster_id !== active)
      this.decision = await this.#router.route(this.#asked.query, this.#own);
    return !active && this.decision.active ? this.#asked.leases() : this.#usable(this.decision, [], []);
  }

  rankOthers(than: readonly ClusterId[]): Target[] {
    return this.#without(than, than);
  }

  judged({ cluster_id: clusterId }: Target, { ending, answer, tookMs }: AttemptEnd): void {
    const { call, query } = this.#asked;
    // The learner would attribute the time to the stated position, and not to this machine.
    if (ending === "answered" && answer && !call.position)
      this.#learner.answered(query, this.decision as Decision, { clusterId, tookMs, headers: answer.headers });
  }

  #without(passed: readonly ClusterId[], failed: readonly ClusterId[]): Target[] {
    const { query } = this.#asked;
    const decision = this.#router.routeFromCopy(query, this.#own, failed, passed);
    return decision ? this.#usable(decision, passed, failed) : [];
  }

  /** Decides again until the route has a cluster that this proxy can reach. */
  #usable(decision: Decision, passed: readonly ClusterId[], failed: readonly ClusterId[]): Target[] {
    const { query, mayBePrivate } = this.#asked;
    const { service, chosen, alternatives } = decision;
    this.decision = decision;
    const targets = withSiblings(
      [chosen, ...alternatives],
      (id) => this.#router.endpointsOf(id, service),
      query.sticky ?? null,
    ).filter(({ url }) => isHttp(url) && (mayBePrivate || endpointOf(url).isPublic));
    return targets.length > 0 ? targets : this.#without([...passed, ...clustersIn(decision)], failed);
  }
}
