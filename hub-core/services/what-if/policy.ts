/** The rules outside the catalog that decide where clients go: splits, the active clusters of services, and visitors' filters. */

import type { Splits } from "../../base/config/index.ts";
import type { CatalogView, ClusterView } from "../../base/machine/catalog-view.ts";
import type { ClusterId, Millis } from "../../base/types.ts";
import { armsOf, isWindowOpen, type RouteQuestion, type Share, sidesOf, tierOf } from "../../catalog/routing/index.ts";
import { clustersServing, isHealthy } from "../../catalog/view/service-health.ts";
import type { ActiveService } from "../active/answers.ts";
import { type ServiceName, serviceKey } from "../active/lease.ts";
import { type Server, serversOf } from "../serving/serving.ts";
import type { FilterInUse } from "../serving/visitor-filter.ts";
import type { Condemned, VisitedState } from "../serving/visitors.ts";
import type { CatalogCopy } from "./copy.ts";
import type { ClientGroup } from "./traffic.ts";

/** A service with `failover: single_active`. */
export type Active = Pick<
  ActiveService,
  "namespace" | "service" | "cluster_id" | "standby" | "former_primaries" | "automatic_failover"
> & {
  /** The cluster that a change is replacing. It counts as a former primary here, but can still be promoted. */
  readonly returnable?: ClusterId;
};

export interface Policy {
  readonly splits: Splits;
  /** By `serviceKey`. */
  readonly actives: ReadonlyMap<string, Active>;
  readonly visitors: Visitors;
}

/** The hubs' knowledge of visitors, in a form that can be sent to an edge. */
export interface Visitors {
  /** By `serviceKey`. */
  readonly filters: Readonly<Record<string, readonly FilterInUse[]>>;
  readonly sick: readonly Condemned[];
}

const NO_VISITORS: Visitors = { filters: {}, sick: [] };

export function policyOf(splits: Splits, actives: readonly Active[], visitors = NO_VISITORS): Policy {
  return { splits, visitors, actives: new Map(actives.map((active) => [serviceKey(active), active])) };
}

/** The clusters of a service, once the hubs have reacted to the state of the catalog. */
export function serversIn(catalog: CatalogView, policy: Policy, name: ServiceName): Server[] {
  return serversOf(stateIn(catalog, policy), name.namespace, name.service);
}

export function stateIn(catalog: CatalogView, { splits, actives, visitors }: Policy): VisitedState {
  return {
    catalog,
    splits,
    activeOf(namespace, service) {
      const active = actives.get(serviceKey({ namespace, service }));
      return active && activeIn(catalog, active);
    },
    sick: visitors.sick,
    filtersOf: (namespace, service) => visitors.filters[serviceKey({ namespace, service })] ?? [],
    // A change must not look safe because of a last resort.
    allowsLastResorts: () => false,
  };
}

function activeIn(view: CatalogView, active: Active): ClusterId | null {
  const { namespace, service, cluster_id: clusterId, standby, automatic_failover: isAutomatic } = active;
  const ready = clustersServing(view, namespace, service).filter(
    (each) => each.vouched && isHealthy(each, service) && !active.former_primaries?.includes(each.record.clusterId),
  );
  if (!isAutomatic || ready.some(({ record }) => record.clusterId === clusterId)) return clusterId;
  const isLater = ({ record }: ClusterView): number => Number(record.clusterId !== standby);
  const [next] = ready.sort(
    (a, b) => isLater(a) - isLater(b) || tierOf(a) - tierOf(b) || (a.record.clusterId < b.record.clusterId ? -1 : 1),
  );
  return next?.record.clusterId ?? clusterId;
}

/** Distributes a group of clients as the edges would. */
export function sharesOf(view: CatalogCopy, policy: Policy, group: ClientGroup, now: Millis): readonly Share[] {
  const { router } = view;
  if (policy.actives.has(serviceKey(group))) {
    const record = serversIn(view, policy, group).find(({ serves }) => serves)?.cluster.record;
    if (!record) return [];
    return [
      { to: record.clusterId, part: 1, ms: router.expectedMs(questionOf(group), record.clusterId, now), by: "score" },
    ];
  }
  const question = questionOf(group);
  const arms = armsOf(policy.splits, group.namespace, group.service);
  // A change must not look safe because of a last resort whose application may be stopped at any moment.
  const isInService = ({ to }: Share): boolean => {
    const record = view.cluster(to)?.record;
    return !record || (record.state !== "maintenance" && !isWindowOpen(record, now));
  };
  if (!arms) return router.shares(question, now).filter(isInService);
  const merged = new Map<ClusterId, Share>();
  for (const { side, share: size } of sidesOf(arms)) {
    for (const share of router.shares({ ...question, side }, now))
      merged.set(share.to, { ...share, part: (merged.get(share.to)?.part ?? 0) + size * share.part });
  }
  return [...merged.values()].filter(isInService);
}

function questionOf({ position, service, namespace }: ClientGroup): RouteQuestion {
  return {
    service,
    position,
    namespace,
    decisionId: null,
    tags: [],
    version: null,
    jurisdiction: null,
    tunnels: true,
    exclude: [],
    sticky: null,
    limit: 1,
    maxAgeMs: null,
    explain: false,
    strategy: "best",
  };
}
