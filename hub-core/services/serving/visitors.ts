/** Defines which copies can serve which visitors of a service (SERVE-1). Judges, alerts, guards and previews all ask here. */
import { usableEndpoints } from "../../base/checks/endpoints.ts";
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import type { ClusterId, Millis } from "../../base/types.ts";
import { isLastResort } from "../../catalog/routing/index.ts";
import { type Server, ServiceClusters, type ServingState } from "./serving.ts";
import { type FilterInUse, filterText, NO_FILTER, type VisitorFilter } from "./visitor-filter.ts";

/** An endpoint that passive health has ejected or found failing. */
export interface Condemned {
  readonly clusterId: ClusterId;
  readonly service: string;
  readonly url: string;
}

export interface VisitedState extends ServingState {
  readonly sick: readonly Condemned[];
  /** Includes `NO_FILTER` if there are visitors without a filter too. */
  filtersOf(namespace: string, service: string): readonly FilterInUse[];
  allowsLastResorts(namespace: string, service: string): boolean;
}

/** The visitors of a service that may use the same clusters. */
export interface VisitorGroup {
  readonly filter: VisitorFilter;
  /** Such as `jurisdiction eu`. It is empty for the group without a filter. */
  readonly text: string;
  /** False only for the group without a filter, if all known visits have one. It may still have other clients. */
  readonly hasVisitors: boolean;
  /** The last failed visit, to within a few minutes, or 0. Hubs know it only for a service with filters in use. */
  readonly failedAt: Millis;
  /** The copies that the filter allows, in any state. */
  readonly allowed: readonly Server[];
  /** Those of them that are neither withheld from these visitors, nor ejected or found failing. */
  readonly trusted: readonly Server[];
  /** The copies that get these visitors, now or as soon as better ones fail, and against which nothing is known. */
  readonly able: readonly Server[];
  /** The copies that are tried when no other is left. They fail only a hub's check, or serve in spite of a window. */
  readonly lastResorts: readonly Server[];
}

/** The group without a filter is always the first. Filters that allow the same copies give one group. */
export function groupsOf(state: VisitedState, namespace: string, service: string): VisitorGroup[] {
  const [unfiltered, ...filtered] = eachGroupOf(state, namespace, service) as [VisitorGroup, ...VisitorGroup[]];
  const merged = Map.groupBy(filtered, ({ allowed, text }) => allowed.map(({ id }) => id).join() || text);
  const groups = [...merged.values()].map((alike) => ({
    ...(alike[0] as VisitorGroup),
    failedAt: Math.max(...alike.map(({ failedAt }) => failedAt)),
  }));
  return [unfiltered, ...groups];
}

/** Has one group for each filter, so that the groups of two states with the same filters can be compared by position. */
export function eachGroupOf(state: VisitedState, namespace: string, service: string): VisitorGroup[] {
  const clusters = new ServiceClusters(state, namespace, service);
  const inUse = state.filtersOf(namespace, service);
  const unfiltered = inUse.find(({ filter }) => filter.length === 0);
  const mayResort = state.allowsLastResorts(namespace, service) && state.activeOf(namespace, service) === undefined;
  const sick = state.sick.filter((each) => each.service === service);
  const groupOf = ({ filter, failedAt }: FilterInUse, hasVisitors: boolean): VisitorGroup => {
    const allowed = clusters.serversFor(filter, mayResort);
    const trusted = allowed.filter(
      (each) => !each.isWithheld && !each.isEjected && !isSick(each.cluster, service, sick),
    );
    const isInWindow = ({ cluster }: Server): boolean => cluster.record.state === "maintenance";
    return {
      filter,
      text: filterText(filter),
      hasVisitors,
      failedAt,
      allowed,
      trusted,
      able: trusted.filter((each) => each.isEligible && !isInWindow(each)),
      lastResorts: trusted.filter((each) =>
        each.isEligible ? isInWindow(each) : mayResort && each.hold !== "stopped" && isLastResort(each),
      ),
    };
  };
  return [
    groupOf(unfiltered ?? { filter: NO_FILTER, failedAt: 0 }, unfiltered !== undefined || inUse.length === 0),
    ...inUse.flatMap((each) => (each === unfiltered ? [] : groupOf(each, true))),
  ];
}

/** The copies that could take over some visitors of a cluster. The cluster may be among them, for its other endpoints. */
export function takeoversOf(groups: readonly VisitorGroup[], id: ClusterId): Server[] {
  const own = groups.filter(({ hasVisitors, allowed }) => hasVisitors && allowed.some((each) => each.id === id));
  // A cluster that no known filter allows has visitors of whom too little is known.
  const copies = (own.length > 0 ? own : groups.slice(0, 1)).flatMap((each) => [...each.able, ...each.lastResorts]);
  return [...new Map(copies.map((each) => [each.id, each])).values()];
}

/** The copies that count after a change. Visitors who have no able copy before it can still lose the ones they are sent to. */
export function remainingOf(before: VisitorGroup, after: VisitorGroup): readonly Server[] {
  return before.able.length > 0 ? after.able : after.allowed.filter(({ isEligible }) => isEligible);
}

/** Leaves out the groups that allow the same copies as an earlier one, because a message about them adds nothing. */
export function distinctGroups<T>(items: readonly T[], groupOf: (item: T) => VisitorGroup): T[] {
  const alike = Map.groupBy(items, (item) =>
    groupOf(item)
      .allowed.map(({ id }) => id)
      .join(),
  );
  return [...alike.values()].flatMap((each) => each.slice(0, 1));
}

/** Whether every endpoint of the cluster that passes its checks is sick. */
export function isSick({ record }: ClusterView, service: string, sick: readonly Condemned[]): boolean {
  const own = sick.filter((each) => each.clusterId === record.clusterId && each.service === service);
  return own.length > 0 && usableEndpoints(record).every(({ url }) => own.some((each) => each.url === url));
}
