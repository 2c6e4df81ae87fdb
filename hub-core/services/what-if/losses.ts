/** Asks what the loss of each cluster and each region would do to each service. */

import type { ClusterView } from "../../base/machine/catalog-view.ts";
import { forVisitsWith, serviceName } from "../../base/service-name.ts";
import type { ClusterId } from "../../base/types.ts";
import { packedCluster } from "../../base/wire/catalog.ts";
import { namesAt, positionsOf } from "../../base/wire/causes.ts";
import { armsOf } from "../../catalog/routing/index.ts";
import { OVERFLOW_UP_TO } from "../../catalog/view/fullness.ts";
import { serviceKey } from "../active/lease.ts";
import type { Server } from "../serving/serving.ts";
import { groupsOf, type VisitorGroup } from "../serving/visitors.ts";
import { CatalogCopy } from "./copy.ts";
import { flow, hidesLoad, offerKey } from "./flow.ts";
import { MOST_EFFORT, Pace, READING, totalEffort } from "./pace.ts";
import { type Policy, policyOf, stateIn } from "./policy.ts";
import { type ClientGroup, clientGroupsOf, presentTraffic } from "./traffic.ts";
import { type HubUsage, Usages } from "./usage.ts";
import type { Present } from "./what-if.ts";
import { overloadText } from "./wording.ts";

export interface WeakSpot {
  readonly namespace: string;
  readonly service: string;
  readonly loss: { readonly kind: "cluster" | "region"; readonly name: string };
  /** The cluster that would be fullest, and its load. Null if no cluster would be left. */
  readonly overloaded: { readonly cluster_id: ClusterId; readonly load: number } | null;
  readonly message: string;
}

export interface WeakSpots {
  /** Overloads come first, the highest first. */
  readonly weak_spots: readonly WeakSpot[];
  /** Number of weak spots, including those beyond the limit of the list. */
  readonly total: number;
  /** Number of services whose loads were not simulated, because the catalog is too large. */
  readonly unsimulated: number;
}

/** One service, with only that service in the record of each cluster. */
export interface Subject {
  readonly namespace: string;
  readonly service: string;
  readonly clusters: readonly ClusterView[];
}

export interface Margin {
  /** 2 if a cluster is left after the loss of any region, 1 if only after the loss of any cluster, and otherwise 0. */
  readonly spare: number;
  /** The smallest loss that leaves no cluster. */
  readonly stranding: WeakSpot | null;
}

export interface LossVerdict extends Margin {
  /** The margins of the filters in use that allow only some of the clusters, by the filter's text. */
  readonly filtered: ReadonlyMap<string, Margin>;
  /** The loss that leads to the highest load, if that is above the threshold. */
  readonly overload: WeakSpot | null | "unsimulated";
}

interface Loss extends Pick<WeakSpot, "loss"> {
  readonly lost: readonly ClusterView[];
}

/** Only this many of a service's busiest regions and of its busiest clusters are simulated. */
const MOST_LOSSES = 10;
/** Only this many of a service's filters are judged. Those that allow the fewest clusters come first. */
const MOST_FILTERS = 8;
const MOST_LISTED = 1_000;

/** One pass over the services. It yields every few milliseconds, and its simulations share one budget. */
export class Losses {
  readonly #present: Present;
  readonly #usages: Usages;
  readonly #copy: CatalogCopy;
  readonly #pace = new Pace();
  #budget = MOST_EFFORT;

  constructor(present: Present, usages: readonly HubUsage[]) {
    this.#present = present;
    this.#usages = new Usages(usages, present.catalog);
    this.#copy = new CatalogCopy(present.catalog, present.self);
  }

  /** The services of this name, one for each namespace. */
  subjects(service: string): Subject[] {
    const clusters = [...this.#present.catalog.clustersOffering(service)].map(({ record, ...view }) => {
      const services = record.services.filter(({ name }) => name === service);
      const failingEndpoints = record.failingEndpoints.map((each) => ({
        ...each,
        ejected: positionsOf(services, namesAt(record.services, each.ejected)),
      }));
      return { ...view, record: packedCluster.pack(record, { services, failingEndpoints }) };
    });
    const byNamespace = Map.groupBy(clusters, ({ record }) => record.namespace);
    return [...byNamespace].map(([namespace, own]) => ({ namespace, service, clusters: own }));
  }

  /** Supposes that the traffic of `subject` meets `clusters`. Loads up to `threshold` are not reported. */
  *judge(subject: Subject, threshold = 1, clusters = subject.clusters): Generator<void, LossVerdict> {
    yield* this.#pace.did(READING * clusters.length);
    // A standby counts, because it can be promoted. A former primary cannot.
    const former = this.#present.policy.actives.get(serviceKey(subject))?.former_primaries ?? [];
    const state = {
      ...stateIn(this.#present.catalog, this.#present.policy),
      catalog: { clustersOffering: () => clusters },
      activeOf: () => undefined,
    };
    const [all, ...others] = groupsOf(state, subject.namespace, subject.service) as [VisitorGroup, ...VisitorGroup[]];
    yield* this.#pace.did(READING * clusters.length * others.length);
    const { serving, regions, losses, spare, stranding } = marginOf(subject, all, former);
    const narrower = others.filter(({ allowed }) => allowed.length > 0 && allowed.length < clusters.length);
    const filtered = new Map(
      narrower.slice(0, MOST_FILTERS).map((group) => {
        const { spare, stranding } = marginOf(subject, group, former);
        return [group.text, { spare, stranding }];
      }),
    );
    if (serving.every((cluster) => capacityOf(cluster) === Infinity))
      return { spare, stranding, filtered, overload: null };
    // The loss of a region with one cluster is the loss of that cluster.
    const isAlone = ({ record }: ClusterView): boolean => regions.get(record.region)?.length === 1;
    const partial = losses.filter(
      ({ loss, lost }) => lost.length < serving.length && !(loss.kind === "cluster" && lost.every(isAlone)),
    );
    const overload = yield* this.#overload(subject, clusters, serving, partial, threshold);
    this.#copy.hold([]);
    return { spare, stranding, filtered, overload };
  }

  *#overload(
    subject: Subject,
    clusters: readonly ClusterView[],
    serving: readonly ClusterView[],
    losses: readonly Loss[],
    threshold: number,
  ): Generator<void, LossVerdict["overload"]> {
    const { now } = this.#present;
    const copy = this.#copy;
    const pace = this.#pace;
    const policy = this.#policyFor(subject);
    const streams = presentTraffic(subject.clusters, this.#usages.at(subject));
    const groups = clientGroupsOf(streams, copy.hold(clusters)).filter(({ measured }) => measured > 0);
    const doubtful = losses.filter(mayOverload(serving, groups, policy, threshold));
    if (doubtful.length === 0) return null;
    const simulated = Math.min(doubtful.length, 2 * MOST_LOSSES);
    const effort = (1 + simulated) * totalEffort(groups);
    if (effort > this.#budget) return "unsimulated";
    this.#budget -= effort;
    const past = yield* flow(copy, policy, groups, null, pace, now);
    const keyOf = ({ record }: ClusterView): string => offerKey(record.clusterId, subject.service);
    let worst: WeakSpot | null = null;
    for (const loss of busiest(doubtful, (cluster) => past.carried.get(keyOf(cluster)) ?? 0)) {
      copy.hold(clusters);
      for (const lost of loss.lost)
        copy.putCluster({ ...lost, record: packedCluster.pack(lost.record, { state: "critical" }) });
      const { carried } = yield* flow(copy, policy, groups, past, pace, now);
      for (const cluster of serving) {
        const load = Math.round((1_000 * (carried.get(keyOf(cluster)) ?? 0)) / capacityOf(cluster)) / 1_000;
        if (load <= (worst?.overloaded?.load ?? threshold)) continue;
        const { clusterId } = cluster.record;
        worst = spotOf(subject, loss, overloadText(clusterId, load), { cluster_id: clusterId, load });
      }
    }
    return worst;
  }

  /** A service survives if its standby can carry it, also if an operator has to promote that. */
  #policyFor(subject: Subject): Policy {
    const { policy } = this.#present;
    const active = policy.actives.get(serviceKey(subject));
    const arms = armsOf(policy.splits, subject.namespace, subject.service);
    return policyOf(arms ? { [subject.service]: arms } : {}, active ? [{ ...active, automatic_failover: true }] : []);
  }
}

export function* weakSpots(
  present: Present,
  usages: readonly HubUsage[],
  isAsked: (subject: Subject) => boolean,
): Generator<void, WeakSpots> {
  const losses = new Losses(present, usages);
  // In a federation of one region, the loss of that region is no property of a service.
  const hasRegions = [...present.catalog.regions()].length > 1;
  const found: WeakSpot[] = [];
  let unsimulated = 0;
  for (const name of [...present.catalog.services()].sort()) {
    for (const subject of losses.subjects(name)) {
      if (!isAsked(subject)) continue;
      const { filtered, overload, ...all } = yield* losses.judge(subject);
      for (const { stranding, spare } of [all, ...filtered.values()]) {
        const isNew = stranding === all.stranding || spare < all.spare;
        if (stranding && isNew && (hasRegions || stranding.loss.kind === "cluster")) found.push(stranding);
      }
      if (overload === "unsimulated") unsimulated += 1;
      else if (overload) found.push(overload);
    }
  }
  found.sort((a, b) => (b.overloaded?.load ?? 0) - (a.overloaded?.load ?? 0));
  return { weak_spots: found.slice(0, MOST_LISTED), total: found.length, unsimulated };
}

function marginOf(
  subject: Subject,
  { allowed, able, text }: VisitorGroup,
  former: readonly ClusterId[],
): Margin & { serving: ClusterView[]; regions: ReadonlyMap<string, readonly ClusterView[]>; losses: Loss[] } {
  const serving = able
    .filter(({ id, hold, cluster }) => cluster.vouched && hold !== "stopped" && !former.includes(id))
    .map(({ cluster }) => cluster);
  const regions = Map.groupBy(serving, ({ record }) => record.region);
  const spare = regions.size > 1 ? 2 : Number(serving.length > 1);
  const losses: Loss[] = [
    ...[...regions].map(([name, lost]) => ({ loss: { kind: "region", name }, lost }) as const),
    ...serving.map((one) => ({ loss: { kind: "cluster", name: one.record.clusterId }, lost: [one] }) as const),
  ];
  const total = losses.findLast(({ lost }) => lost.length === serving.length);
  const held = allowed.filter(
    ({ id, isHealthy, isWithheld, hold, cluster }) =>
      isHealthy && cluster.vouched && (isWithheld || hold === "stopped" || former.includes(id)),
  );
  const stranding = total ? spotOf(subject, total, remainderText(held, former, total) + forVisitsWith(text)) : null;
  return { serving, regions, losses, spare, stranding };
}

/**
 * Rules out the losses that need no simulation. Nothing is overloaded if the smallest cluster could carry everything,
 * or if the router is free to spill and the remaining clusters have room.
 */
function mayOverload(
  serving: readonly ClusterView[],
  groups: readonly ClientGroup[],
  { splits, actives }: Policy,
  threshold: number,
): (loss: Loss) => boolean {
  const traffic = groups.reduce((sum, { measured }) => sum + measured, 0);
  if (serving.every((cluster) => traffic <= threshold * capacityOf(cluster))) return () => false;
  const isLimited = (cluster: ClusterView): boolean => capacityOf(cluster) < Infinity;
  const spills =
    Object.keys(splits).length + actives.size === 0 && !serving.some(hidesLoad) && serving.every(isLimited);
  if (!spills) return () => true;
  const whole = sumOf(serving, capacityOf);
  return ({ lost }) => traffic > Math.min(threshold, OVERFLOW_UP_TO) * (whole - sumOf(lost, capacityOf));
}

/** Regions come first, so that a region is named if its loss and that of a cluster do the same. */
function busiest(losses: readonly Loss[], carriedBy: (cluster: ClusterView) => number): Loss[] {
  const sorted = losses.toSorted((a, b) => sumOf(b.lost, carriedBy) - sumOf(a.lost, carriedBy));
  return ["region", "cluster"].flatMap((kind) => sorted.filter(({ loss }) => loss.kind === kind).slice(0, MOST_LOSSES));
}

function spotOf(
  { namespace, service }: Subject,
  { loss }: Loss,
  outcome: string,
  overloaded: WeakSpot["overloaded"] = null,
): WeakSpot {
  const message = `${serviceName({ namespace, service })} would not survive the loss of ${loss.name}: ${outcome}`;
  return { namespace, service, loss, overloaded, message };
}

/** Describes what remains of the healthy clusters that are `held` back, after a loss of all clusters that serve. */
function remainderText(held: readonly Server[], former: readonly string[], { loss }: Loss): string {
  const left = held.filter(({ id, cluster }) => loss.name !== (loss.kind === "region" ? cluster.record.region : id));
  if (left.some(({ id }) => former.includes(id))) return "only a former primary is left (see mpreg services readmit)";
  if (left.length === 0) return "no other cluster is left";
  return `only ${left.every(({ hold }) => hold === "stopped") ? "a stopped version" : "a version without a share"} is left`;
}

function capacityOf({ record }: ClusterView): number {
  return record.services[0]?.capacity ?? Infinity;
}

function sumOf(clusters: readonly ClusterView[], amountOf: (cluster: ClusterView) => number): number {
  return clusters.reduce((sum, cluster) => sum + amountOf(cluster), 0);
}
