/**
 * Simulates the distribution of traffic. Each round routes all client groups with the same load figures, as independent
 * edges would, and then updates the loads. The loads converge after a few rounds.
 */

import { NEARLY_FULL } from "../../base/load/nearly-full.ts";
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import type { ClusterId, Millis } from "../../base/types.ts";
import type { ClusterRecord, OfferedService } from "../../base/wire/catalog.ts";
import { packedCluster } from "../../base/wire/catalog.ts";
import type { Share } from "../../catalog/routing/index.ts";
import { LEAST_DEMAND, partKept } from "../../catalog/view/fullness.ts";
import type { CatalogCopy } from "./copy.ts";
import { effortOf, type Pace } from "./pace.ts";
import { type Policy, sharesOf } from "./policy.ts";
import type { ClientGroup } from "./traffic.ts";

export interface Distribution {
  readonly shares: readonly Share[];
  /** Concurrent requests that found no eligible cluster with free capacity. */
  readonly unserved: number;
}

export interface Flow {
  /** One for each client group. */
  readonly distributions: readonly Distribution[];
  /** Concurrent requests by `offerKey`, also those beyond a cluster's capacity. */
  readonly carried: ReadonlyMap<string, number>;
  /** The clusters with the loads that they would report. */
  readonly clusters: ReadonlyMap<ClusterId, ClusterView>;
}

/** Maximum number of rounds. The simulation stops earlier if the loads converge. */
const ROUNDS = 4;
/** An overload gets more rounds, because it may only be a step on the way to a balance. */
const ROUNDS_WITH_OVERLOAD = 8;
/** The loads have converged when all change by less than this fraction of capacity. */
const SETTLED = 0.005;
const IDLE = { load: 0, demand: 0 };

export function offerKey(clusterId: ClusterId, service: string): string {
  return `${clusterId}/${service}`;
}

/** A cluster of a sites file sends no heartbeats. The router therefore never sees that it is full, and spills nothing. */
export function hidesLoad({ record }: ClusterView): boolean {
  return record.declaredIn !== 0 && record.load === 0 && record.services.every(({ load }) => load === 0);
}

/** Routes the traffic and writes the resulting loads into `view`. They start from those of `known`, or from zero. */
export function* flow(
  view: CatalogCopy,
  policy: Policy,
  groups: readonly ClientGroup[],
  known: Flow | null,
  pace: Pace,
  now: Millis,
): Generator<void, Flow> {
  const hiding = new Set([...view.clusters()].filter(hidesLoad).map(({ record }) => record.clusterId));
  yield* updateLoads(view, pace, ({ clusterId }, { name }) => {
    const initial = known?.clusters.get(clusterId)?.record.services.find((service) => service.name === name);
    return { load: initial?.load ?? 0, demand: initial?.demand ?? 0 };
  });
  for (let round = 1; ; round++) {
    const sent: (readonly Share[])[] = [];
    for (const group of groups) {
      sent.push(sharesOf(view, policy, group, now));
      yield* pace.did(effortOf(group));
    }
    const carried = carriedBy(groups, sent, ({ measured }) => measured);
    const tooMany = new Map<string, number>();
    const largestChange = yield* updateLoads(view, pace, ({ clusterId, state }, service) => {
      const { name, capacity, demand } = service;
      if (state !== "passing" && state !== "warning") return service;
      if (capacity === null) return IDLE;
      const key = offerKey(clusterId, name);
      const load = capacity === 0 ? 0 : (carried.get(key) ?? 0) / capacity;
      if (load > 1) tooMany.set(key, 1 - 1 / load);
      if (hiding.has(clusterId)) return IDLE;
      return { load: Math.min(NEARLY_FULL, load), demand: nextDemand(load, demand, known !== null) };
    });
    if (round < (tooMany.size > 0 ? ROUNDS_WITH_OVERLOAD : ROUNDS) && largestChange >= SETTLED) continue;
    const distributions = groups.map((group, i) => distributionOf(group, sent[i] ?? [], tooMany));
    const clusters = new Map([...view.clusters()].map((cluster) => [cluster.record.clusterId, cluster]));
    return { distributions, carried, clusters };
  }
}

/**
 * Estimates a cluster's demand for the next round. `changed` is true when simulating the state after the hypothetical
 * change.
 */
function nextDemand(load: number, demand: number, changed: boolean): number {
  // After the change, additional load is overflow from other clusters and does not count as demand.
  if (changed && load <= 1) return Math.max(demand, LEAST_DEMAND);
  const asked = load / partKept(demand);
  // Move halfway, as hubs do. Near-ties are spread by demand, so a full step would oscillate.
  return demand === 0 ? asked : (demand + asked) / 2;
}

/** Adds up an amount of each group, by `offerKey`. */
export function carriedBy(
  groups: readonly ClientGroup[],
  sent: readonly (readonly Share[])[],
  amountOf: (group: ClientGroup) => number,
): ReadonlyMap<string, number> {
  const carried = new Map<string, number>();
  groups.forEach((group, i) => {
    for (const { to, part } of sent[i] ?? []) {
      const key = offerKey(to, group.service);
      carried.set(key, (carried.get(key) ?? 0) + part * amountOf(group));
    }
  });
  return carried;
}

function distributionOf(
  { service, inFlight }: ClientGroup,
  shares: readonly Share[],
  tooMany: ReadonlyMap<string, number>,
): Distribution {
  if (shares.length === 0) return { shares, unserved: inFlight };
  const turnedAway = shares.reduce((sum, { to, part }) => sum + part * (tooMany.get(offerKey(to, service)) ?? 0), 0);
  return { shares, unserved: inFlight * turnedAway };
}

/**
 * Updates the load and demand of every service, and zeroes the cluster-level load that they already include. Returns
 * the largest change.
 */
function* updateLoads(
  view: CatalogCopy,
  pace: Pace,
  loadOf: (record: ClusterRecord, service: OfferedService) => Pick<OfferedService, "load" | "demand">,
): Generator<void, number> {
  let largestChange = 0;
  for (const cluster of [...view.clusters()]) {
    const { record } = cluster;
    const services = record.services.map((service) => {
      const { load, demand } = loadOf(record, service);
      largestChange = Math.max(largestChange, Math.abs(load - service.load), Math.abs(demand - service.demand));
      return { ...service, load, demand };
    });
    view.putCluster({ ...cluster, record: packedCluster.pack(record, { load: 0, rampUntil: null, services }) });
    yield* pace.did(services.length);
  }
  return largestChange;
}
