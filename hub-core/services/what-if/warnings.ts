/** Finds what makes a simulated change unsafe. A fault that exists before the change causes no warning. */
import { noClusterText, serviceName } from "../../base/service-name.ts";
import { isGone } from "../../base/wire/catalog.ts";
import { armsOf, isOn, sidesOf } from "../../catalog/routing/index.ts";
import { serviceKey } from "../active/lease.ts";
import { distinctGroups, eachGroupOf, remainingOf, type VisitorGroup } from "../serving/visitors.ts";
import type { Survey } from "./batches.ts";
import type { CatalogCopy } from "./copy.ts";
import { type Flow, offerKey } from "./flow.ts";
import { type Policy, serversIn, stateIn } from "./policy.ts";
import type { ClientGroup } from "./traffic.ts";
import type { BeforeAndAfter, Load } from "./what-if.ts";
import { overloadText, percent } from "./wording.ts";

export const WARNING_CODES = [
  "no_cluster_left",
  "stopped_version",
  "overloaded",
  "still_active",
  "split_unmatched",
  "no_hub_left",
] as const;

export interface Warning {
  readonly code: (typeof WARNING_CODES)[number];
  readonly message: string;
}

interface Side {
  readonly view: CatalogCopy;
  readonly policy: Policy;
  readonly flow: Flow;
  readonly owned: Survey["owned"];
}

export function warningsOf(groups: readonly ClientGroup[], { before, after }: BeforeAndAfter<Side>): Warning[] {
  const known = new Set(faultsOf(groups, before).map(({ message }) => message));
  const faults = [...faultsOf(groups, after), ...strandings(groups, { before, after })];
  return faults.filter(({ message }) => !known.has(message));
}

/** Names the visitors who would lose their last copy. If all clients would, the filters add nothing. */
function strandings(groups: readonly ClientGroup[], sides: BeforeAndAfter<Side>): Warning[] {
  return [...new Map(groups.map((group) => [serviceKey(group), group])).values()].flatMap((name) => {
    const [before, after] = [sides.before, sides.after].map(({ view, policy }) =>
      eachGroupOf(stateIn(view, policy), name.namespace, name.service),
    ) as [VisitorGroup[], VisitorGroup[]];
    const lost = before.filter(
      (group, i) => remainingOf(group, group).length > 0 && remainingOf(group, after[i] as VisitorGroup).length === 0,
    );
    const named = lost[0]?.text === "" ? lost.slice(0, 1) : distinctGroups(lost, (group) => group);
    return named.map(({ text }): Warning => ({ code: "no_cluster_left", message: noClusterText(name, text) }));
  });
}

/** Adds the overloads to the warnings of all batches. Each batch repeats the one about hubs. */
export function worstFirst(warnings: readonly Warning[], loads: readonly Load[]): Warning[] {
  const overloads = loads.flatMap((offer): Warning[] => {
    const { cluster_id, load } = offer;
    if (!load || load.after <= Math.max(1, load.before)) return [];
    return [{ code: "overloaded", message: `${serviceName(offer)}: ${overloadText(cluster_id, load.after)}` }];
  });
  return [...new Map(warnings.map((warning) => [warning.message, warning])).values(), ...overloads].sort(
    (a, b) => WARNING_CODES.indexOf(a.code) - WARNING_CODES.indexOf(b.code),
  );
}

function faultsOf(groups: readonly ClientGroup[], side: Side): Warning[] {
  // No fault depends on the clients' place, so one group stands for its service.
  const services = new Map(groups.map((group, i) => [serviceKey(group), [group, i] as const]));
  const ofServices = [...services.values()].flatMap(([group, i]): Warning[] => {
    if (side.flow.distributions[i]?.shares.length === 0)
      return [{ code: "no_cluster_left", message: noClusterText(group) }];
    return side.policy.actives.has(serviceKey(group))
      ? stillActive(group, side)
      : [...splitFaults(group, side), ...smallSides(group, side)];
  });
  return [...ofServices, ...withoutHub(side)];
}

function stillActive(group: ClientGroup, { view, policy }: Side): Warning[] {
  const active = serversIn(view, policy, group).find(({ serves }) => serves);
  if (!active || active.isHealthy) return [];
  const message = `${serviceName(group)}: ${active.id} would be out of service and active, and get all requests until another cluster is promoted`;
  return [{ code: "still_active", message }];
}

function splitFaults(group: ClientGroup, { view, policy }: Side): Warning[] {
  const { namespace, service } = group;
  const arms = armsOf(policy.splits, namespace, service) ?? [];
  if (arms.length === 0) return [];
  const healthy = serversIn(view, policy, group).filter(({ isHealthy }) => isHealthy);
  const offers = healthy.flatMap(({ cluster }) => cluster.record.services.filter(({ name }) => name === service));
  const lastResort = healthy.find(({ serves, hold }) => serves && hold !== null);
  if (lastResort) {
    const message = `${serviceName(group)}: all clients would get a version that a canary has ${lastResort.hold}`;
    return [{ code: "stopped_version", message }];
  }
  return arms.flatMap(({ version, tags, share }, arm): Warning[] => {
    if (share === 0 || offers.some((offer) => isOn({ arms, arm }, offer))) return [];
    const wanted = [...(version === null ? [] : [version]), ...tags].join(" and ");
    const message = `${serviceName(group)}: no healthy cluster would match ${wanted}, so the split would be ignored for ${percent(share)} of the clients`;
    return [{ code: "split_unmatched", message }];
  });
}

/** A side that is too small for its share passes clients to the other sides, so its load does not show the fault. */
function smallSides(group: ClientGroup, { view, policy, flow }: Side): Warning[] {
  const arms = armsOf(policy.splits, group.namespace, group.service);
  if (!arms) return [];
  const offers = serversIn(view, policy, group).flatMap(({ id, cluster, isHealthy }) => {
    const offer = cluster.record.services.find(({ name }) => name === group.service);
    return offer && isHealthy ? [{ id, offer, carried: flow.carried.get(offerKey(id, group.service)) ?? 0 }] : [];
  });
  const all = offers.reduce((sum, { carried }) => sum + carried, 0);
  return sidesOf(arms).flatMap(({ side, share }): Warning[] => {
    const own = offers.filter(({ offer }) => isOn(side, offer));
    const capacity = own.reduce((sum, { offer }) => sum + (offer.capacity ?? Infinity), 0);
    const isOverloaded = own.reduce((sum, { carried }) => sum + carried, 0) > capacity;
    if (!own[0] || isOverloaded || share * all <= capacity) return [];
    const message = `${serviceName(group)}: the split's side with ${own[0].id} would be too small for its ${percent(share)} of the clients`;
    return [{ code: "overloaded", message }];
  });
}

function withoutHub({ view, owned }: Side): Warning[] {
  let homeless = 0;
  for (const { hubId, state, record } of view.hubs()) {
    const clusters = owned.get(hubId) ?? 0;
    if (record && !isGone(state)) homeless += record.draining ? clusters : Math.min(0, clusters - record.capacity);
  }
  if (homeless <= 0) return [];
  const message = `no other hub would have room for ${homeless} of the clusters, and nothing checks them once their hub stops`;
  return [{ code: "no_hub_left", message }];
}
