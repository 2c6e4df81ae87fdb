/** The routing decisions of one proxied request: the initial one, and later ones that exclude failed clusters. */

import { reachOf } from "../../../../durable-objects/deployment/index.ts";
import { BoundedMap } from "../../../../hub-core/base/bounded-map.ts";
import { usableEndpoints } from "../../../../hub-core/base/checks/endpoints.ts";
import { isTunnel } from "../../../../hub-core/base/network/endpoint-address.ts";
import type { ClusterId, DurationMs } from "../../../../hub-core/base/types.ts";
import type { ClusterRecord } from "../../../../hub-core/base/wire/catalog.ts";
import type { Mirror } from "../../../../hub-core/catalog/mirror/index.ts";
import {
  MAX_EXCLUDED,
  MAX_LIMIT,
  onItsSide,
  partOf,
  type RouteAnswer,
  type RouteQuestion,
} from "../../../../hub-core/catalog/routing/index.ts";
import { randomUuid } from "../../../../lib/http/random-ids.ts";
import { clustersIn, type Target, type Weighted, withSiblings } from "../../../../lib/proxy/candidates.ts";
import { mayFetch, type Reach } from "../../../../lib/proxy/endpoint.ts";
import type { Call } from "../../filters/edge-env.ts";
import { decisionOf } from "../routing/route/index.ts";

/** Clusters in the first decision: few enough to be cheap, and enough for a failover. */
export const CANDIDATES = 3;
/** Clusters in later decisions. There are more, because several failures suggest a wider outage. */
const FURTHER_CANDIDATES = 8;
/** A catalog of this age counts as current, so that failing requests seldom wait for a sync. */
export const CURRENT_MS: DurationMs = 1_000;
const MAX_DECODED = 256;

/** `/proxy` may be open to everyone, so it enters a private network only for a service that `isPublic`. */
export function reachFor({ deployment, clusters, privateNetworks: networks }: Call["env"], isPublic: boolean): Reach {
  return { ...reachOf(deployment, clusters), networks, mayEnter: isPublic };
}

export class Destinations {
  readonly #c: Call;
  readonly #reach: Reach;
  readonly #question: RouteQuestion;
  /** The latest decision that contained a usable cluster. */
  #decision: RouteAnswer;
  #isLast: boolean;

  constructor(c: Call, question: RouteQuestion, decision: RouteAnswer, isPublic = false) {
    this.#c = c;
    this.#reach = reachFor(c.env, isPublic);
    this.#question = question;
    this.#decision = decision;
    this.#isLast = this.#leavesNoOthers(decision, question);
  }

  get decision(): RouteAnswer {
    return this.#decision;
  }

  get question(): RouteQuestion {
    return this.#question;
  }

  /** Whether the proxy's address rules allow this endpoint. */
  mayUse(url: string): boolean {
    return mayFetch(url, this.#reach);
  }

  /** The eligible clusters of the decision. */
  get named(): Target[] {
    return this.#decision.refusal ? [] : reachable(this.#decision, this.#reach);
  }

  /** The clusters that fail only their checks, without the `excluded` ones. It never waits. */
  lastResorts(excluded: readonly ClusterId[]): Target[] {
    // A hub may have made the decision, with a newer catalog than the mirror.
    const named = this.#decision.refusal ? reachable(this.#decision, this.#reach) : [];
    const left = named.filter(({ cluster_id }) => !excluded.includes(cluster_id));
    if (left.length > 0) return left;
    const found = this.#atOnce({ ...this.#without(excluded, excluded), lastResorts: "checked", limit: MAX_LIMIT });
    return found?.slice(0, FURTHER_CANDIDATES) ?? [];
  }

  /**
   * Returns the best clusters outside the current decision. Used when this edge may fetch none of the decision's
   * clusters.
   */
  beyondNamed(): Promise<Target[]> {
    return this.others(clustersIn(this.#decision), []);
  }

  withSiblings(targets: readonly Target[]): Target[] {
    const mirror = this.#c.env.sync.held?.mirror;
    const endpointsOf = (id: ClusterId): Weighted[] | undefined => {
      const record = mirror && recordWithSiblings(mirror, id);
      if (!record) return undefined;
      const isAllowed = (url: string): boolean =>
        mayFetch(url, this.#reach) && (this.#question.tunnels === true || !isTunnel(url));
      return usableEndpoints(record, this.#question.service).filter(({ url }) => isAllowed(url));
    };
    return withSiblings(targets, endpointsOf, this.#question.sticky ?? this.#question.spread);
  }

  othersAtOnce(than: readonly ClusterId[]): Target[] {
    return this.#atOnce(this.#without(than, than)) ?? this.named.filter(({ cluster_id }) => !than.includes(cluster_id));
  }

  async others(than: readonly ClusterId[], failed = than): Promise<Target[]> {
    if (this.#isLast) return [];
    const { exclude } = this.#question;
    const question = { ...this.#without(than, failed), decisionId: randomUuid() };
    const reply = await decisionOf(this.#c, question);
    const decision = reply.ok ? reply.value : null;
    const found = decision === null ? [] : reachable(decision, this.#reach);
    if (decision === null || found.length === 0) {
      const passed = decision && !namesAll(decision, question) ? [...than, ...clustersIn(decision)] : null;
      if (passed && exclude.length + passed.length <= MAX_EXCLUDED) return this.others(passed, failed);
      this.#c.env.decisionId = this.#decision.decision_id;
      return [];
    }
    this.#decision = decision;
    this.#isLast = this.#leavesNoOthers(decision, question);
    return found;
  }

  /** Ranks by the mirror as it is, if it has the service. That is no decision of its own, so it is not reported. */
  #atOnce(question: RouteQuestion): Target[] | null {
    const { held } = this.#c.env.sync;
    if (!held?.mirror.covers(question.service)) return null;
    const reply = held.router.route(
      onItsSide({ ...question, decisionId: null }, held.splits),
      Date.now(),
      held.heardAt,
    );
    return reply.ok ? reachable(reply.value, this.#reach) : [];
  }

  #without(than: readonly ClusterId[], failed: readonly ClusterId[]): RouteQuestion {
    const { service, exclude, part, decisionId, limit } = this.#question;
    return {
      ...this.#question,
      exclude: [...exclude, ...than],
      failed,
      limit: Math.max(FURTHER_CANDIDATES, limit),
      // Keep the client on the same side of a traffic split as in the first decision.
      part: part ?? partOf(service, decisionId),
    };
  }

  /** An older catalog may lack a cluster that has just registered or recovered. A decision that finds none then syncs. */
  #leavesNoOthers(decision: RouteAnswer, question: RouteQuestion): boolean {
    return namesAll(decision, question) && this.#c.env.sync.lagMs <= CURRENT_MS;
  }
}

interface Decoded {
  readonly version: number;
  readonly records: BoundedMap<ClusterId, ClusterRecord | null>;
}

const decoded = new WeakMap<Mirror, Decoded>();

/** Returns null for a cluster with one endpoint. It keeps the result, because a mirror decodes a record at each read. */
function recordWithSiblings(mirror: Mirror, id: ClusterId): ClusterRecord | null {
  if (decoded.get(mirror)?.version !== mirror.version)
    decoded.set(mirror, { version: mirror.version, records: new BoundedMap(MAX_DECODED) });
  const { records } = decoded.get(mirror) as Decoded;
  if (!records.has(id)) {
    const record = mirror.cluster(id)?.record;
    records.set(id, record && record.endpoints.length > 1 ? record : null);
  }
  return records.get(id) ?? null;
}

/** Whether the decision lists every eligible cluster. A split hides the other sides, and a version or tag may hide a stopped version. */
function namesAll({ alternatives, split }: RouteAnswer, { limit, version, tags }: RouteQuestion): boolean {
  return split === undefined && version === null && tags.length === 0 && 1 + alternatives.length < limit;
}

/** The decision's clusters whose address this edge is allowed to fetch, in order. */
function reachable({ chosen, alternatives }: RouteAnswer, reach: Reach): Target[] {
  const targets: Target[] = [];
  for (const { cluster_id, hub_id, region, url, score, expected_latency_ms } of [chosen, ...alternatives]) {
    if (mayFetch(url, reach)) targets.push({ cluster_id, hub_id, region, url, score, expected_latency_ms });
  }
  return targets;
}
