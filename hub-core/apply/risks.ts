/** Judges an apply by comparing who serves each host before and after it. */

import { nearestOf } from "../base/config/edit-distance.ts";
import type { Splits } from "../base/config/hub-config.ts";
import type { CatalogView } from "../base/machine/catalog-view.ts";
import type { ClusterId, Millis } from "../base/types.ts";
import type { ClusterRecord } from "../base/wire/catalog.ts";
import { splitKey } from "../catalog/routing/index.ts";
import { clustersServing } from "../catalog/view/service-health.ts";
import { candidatesOf, firstChoiceOf } from "../services/active/candidates.ts";
import type { ActiveDecision } from "../services/active/decision.ts";
import { type Declaration, type Revived, singleActiveIn } from "../services/declaration/declaration.ts";
import { isServed, type Server, type ServingState } from "../services/serving/serving.ts";
import {
  distinctGroups,
  eachGroupOf,
  remainingOf,
  type VisitedState,
  type VisitorGroup,
} from "../services/serving/visitors.ts";
import type { Mark } from "../services/store/stored-form.ts";
import type { Unserved } from "./answers.ts";
import { hostsOf } from "./conflicts.ts";
import { addressesOf, exchangesOf, isAt, marksOf, type Revival, recalled, remembered, revivalsOf } from "./holds.ts";
import { inheritedBy } from "./inheritance.ts";
import { catalogWith, type Flow, flowsOf, isUntried, type Outlook, outlookOf } from "./outlook.ts";

/** The service keeps no cluster that is known to be healthy. It is safe if one of `untried` passes a check. */
export interface Risk extends Unserved {
  readonly untried: readonly ClusterRecord[];
  /** The clusters that get the requests if none passes. */
  readonly fallback: readonly Revived[];
}

/** A declaration, with the records of its clusters. */
export interface Version {
  readonly declaration: Declaration;
  readonly records: readonly ClusterRecord[];
}

export interface Edit {
  readonly present: Version;
  readonly wanted: Version;
  readonly catalog: CatalogView;
  readonly splits: Splits;
  readonly visitors: Pick<VisitedState, "sick" | "filtersOf" | "allowsLastResorts">;
  readonly remembered: readonly Mark[];
  /** The time of the last apply. */
  readonly appliedAt: Millis;
  readonly allow: readonly ClusterId[];
  readonly isRollback: boolean;
  decisionOf(service: string): ActiveDecision;
}

export interface Judgement {
  readonly risks: Risk[];
  /** The risks of working services that no site uses, and of filters in use. They have no hosts, and never cause a refusal. */
  readonly otherRisks: Risk[];
  readonly revived: Revived[];
  readonly droppedHosts: string[];
  readonly typos: Unserved[];
  /** The decision of each wanted `single_active` service, and the cluster that would be active. */
  readonly decisions: ReadonlyMap<string, ActiveDecision>;
  readonly actives: Actives;
  readonly remembered: Mark[];
  /** The present name of each service that the edit renames. */
  readonly formerNames: ReadonlyMap<string, string>;
}

type Actives = ReadonlyMap<string, ClusterId | null>;
type Catalog = ServingState["catalog"];

/** The edge asks all regions about the visitors of each. */
const MAX_TYPOS = 5;
const MAX_COMPARED_HOSTS = 100;

export function judge(edit: Edit): Judgement {
  const { present, wanted, catalog, decisionOf } = edit;
  const flows = flowsOf(present.declaration, wanted.declaration);
  // The catalog may not show the last apply yet.
  const old = catalogWith(catalog, present.records, "passing");
  const next = catalogWith(catalog, wanted.records, "passing");
  const governed = new Set(singleActiveIn(present.declaration).map(({ name }) => name));
  const oldActives = activesOf(present.declaration, old, decisionOf, "cluster");
  const before = outlook(edit, "present", old, oldActives);
  const now = outlook(edit, "present", catalog, oldActives);
  const earlier = recalled(edit.remembered, now, governed, predecessorsIn(wanted, flows), edit.appliedAt);
  const marks = [...marksOf(before, governed), ...earlier];
  const decisions = decisionsOf(edit, next, flows, marks, governed);
  const inherited = (service: string): ActiveDecision => decisions.get(service) as ActiveDecision;
  const actives = activesOf(wanted.declaration, next, inherited, "cluster");
  const after = outlook(edit, "wanted", next, actives);
  const shown = marksOf(after, new Set(decisions.keys()));
  const revivedIn = (view: Catalog): Revived[] => {
    // Both ends of a change that is under way must stay the servers that they are.
    const found = (["cluster", "target"] as const).flatMap((end) => {
      const was = outlook(edit, "present", old, activesOf(present.declaration, old, decisionOf, end));
      const kept = undisturbed(edit, was, view, activesOf(wanted.declaration, view, inherited, end));
      return revivalsOf(was, outlook(edit, "wanted", view, kept), flows, [...marksOf(was, governed), ...earlier]);
    });
    const all = [...exchangesOf(marks, shown), ...found, ...unpromotedIn(edit, marks, before, after)];
    const distinct = new Map(all.map((revival) => [revival.cluster_id, revival]));
    return [...distinct.values()].map((revival) => ({ ...revival, allowed: isAskedFor(revival, edit, after) }));
  };
  const revived = marks.length > 0 ? revivedIn(next) : [];
  const isRevived = (id: ClusterId): boolean => revived.some(({ cluster_id }) => cluster_id === id);
  const fallback = marks.length > 0 ? revivedIn(catalogWith(catalog, wanted.records, "critical")) : [];
  const working = flows.filter(({ from }) => isServed(now.get(from) ?? []));
  const targets = activesOf(wanted.declaration, next, inherited, "target");
  const { namespace } = wanted.declaration;
  const current = stateOf(edit, "present", catalog, oldActives);
  const future = stateOf(edit, "wanted", next, actives);
  const doubtOf = (service: string, was: VisitorGroup, will: VisitorGroup): ReturnType<typeof doubtAbout> =>
    doubtAbout(will.allowed, remainingOf(was, will), targets.get(service), catalog, changesHost(edit, service));
  const unfiltered = (state: VisitedState, service: string): VisitorGroup =>
    eachGroupOf({ ...state, filtersOf: () => [] }, namespace, service)[0] as VisitorGroup;
  const risks = [...Map.groupBy(working, ({ to }) => to)].flatMap(([service, inflows]): Risk[] => {
    if (service === undefined) return [];
    const [best] = inflows.map(({ from }) => unfiltered(current, from)).sort((a, b) => b.able.length - a.able.length);
    const doubt = doubtOf(service, best as VisitorGroup, unfiltered(future, service));
    const others = fallback.filter((each) => each.service === service && !isRevived(each.cluster_id));
    return doubt ? [{ service, hosts: hostsIn(inflows), ...doubt, fallback: others }] : [];
  });
  const ofSites = new Set(flows.map(({ to }) => to));
  // A declared cluster replaces the registered one with its id, whose services the file may not name.
  const replaced = wanted.records.flatMap(({ clusterId }) => catalog.cluster(clusterId)?.record.services ?? []);
  const otherRisks = [...new Set([...now.keys(), ...replaced.map(({ name }) => name)])].flatMap((service) => {
    const later = eachGroupOf(future, namespace, service);
    const doubted = eachGroupOf(current, namespace, service).flatMap((was, i) => {
      const will = later[i] as VisitorGroup;
      const doubt = isServed(was.allowed) && !(i === 0 && ofSites.has(service)) && doubtOf(service, was, will);
      // The reasons of the other clusters say nothing to visitors who may not use them.
      const hasReasons = i === 0 ? will.allowed.length > 0 : will.allowed.some(({ hold }) => hold === null);
      return doubt ? { was, doubt: hasReasons ? doubt : { ...doubt, reasons: [] } } : [];
    });
    return distinctGroups(doubted, ({ was }) => was).map(
      ({ was: { text }, doubt }): Risk => ({
        service,
        ...(text && { filter: text }),
        hosts: [],
        ...doubt,
        fallback: [],
      }),
    );
  });
  // A site that is down for a moment, as during a failover, still has its visitors.
  const dropped = flows.filter(({ to }) => to === undefined);
  const lifted = [...after.values()].flat().filter(({ id }) => isRevived(id));
  return {
    risks,
    otherRisks,
    revived,
    droppedHosts: hostsIn(dropped),
    typos: edit.isRollback ? [] : typosIn(edit, dropped),
    decisions,
    actives,
    formerNames: formerNamesOf(edit, flows),
    remembered: remembered(marks, shown, lifted),
  };
}

/** Without its promotion, a change that is under way would complete although nothing has prepared the cluster. */
function unpromotedIn(edit: Edit, marks: readonly Mark[], before: Outlook, after: Outlook): Revival[] {
  const promotes = ({ declaration }: Version, service: string): boolean =>
    declaration.services.some(({ name, promotion }) => name === service && promotion);
  const reason = "its promotion has not succeeded (see mpreg services promote --skip-promotion)";
  return marks.flatMap(({ role, service: former, id, address }) => {
    const change = (role === "active" || role === "standby") && edit.decisionOf(former).change;
    if (!change || change.to !== id || change.skips_promotion) return [];
    if (change.attempt === 0 && !promotes(edit.present, former)) return [];
    const isTarget = (server: Server): boolean => server.id === id || isAt(server, address);
    return [...after].flatMap(([service, servers]): Revival[] => {
      const target = servers.find(isTarget);
      const isUnrelated = service !== former && before.get(service)?.some(isTarget);
      if (!target || isUnrelated || promotes(edit.wanted, service)) return [];
      return [{ cluster_id: target.id, service, hold: "standby", reason }];
    });
  });
}

/** Looks up the present services whose hosts would reach an address. */
function predecessorsIn({ records }: Version, flows: readonly Flow[]): (address: string) => string[] {
  const offers = records.flatMap((record) =>
    addressesOf(record).map((at) => ({ at, service: record.services[0]?.name })),
  );
  const byAddress = Map.groupBy(offers, ({ at }) => at);
  const inflows = Map.groupBy(flows, ({ to }) => to);
  return (address) =>
    (byAddress.get(address) ?? []).flatMap(({ service }) => inflows.get(service) ?? []).map(({ from }) => from);
}

/** It covers the services of both declarations, because routes and `/proxy` reach agents' clusters without one. */
function outlook(edit: Edit, at: "present" | "wanted", catalog: Catalog, actives: Actives): Outlook {
  const services = new Set(
    [edit.wanted, edit.present].flatMap(({ declaration }) => declaration.services.map(({ name }) => name)),
  );
  return outlookOf(stateOf(edit, at, catalog, actives), edit[at].declaration.namespace, [...services]);
}

function stateOf(edit: Edit, at: "present" | "wanted", catalog: Catalog, actives: Actives): VisitedState {
  const { namespace, sites } = edit[at].declaration;
  const splits = { ...edit.splits };
  // DNS records follow no canary.
  for (const { delivery, service } of sites) {
    const key = service && delivery === "dns" && splitKey({ namespace, service });
    if (key && splits[key]?.[0]?.canary) delete splits[key];
  }
  return { ...edit.visitors, catalog, splits, activeOf: (_, service) => actives.get(service) };
}

/** `end` selects the old or the new cluster of a change. A service without a decision gets its first candidate. */
function activesOf(
  declaration: Declaration,
  catalog: Catalog,
  decisionOf: Edit["decisionOf"],
  end: "cluster" | "target",
): Actives {
  return new Map(
    singleActiveIn(declaration).map((service) => {
      const decision = decisionOf(service.name);
      const { cluster_id, change } = decision;
      const decided = end === "target" ? (change?.to ?? cluster_id) : (cluster_id ?? change?.to);
      const active = decided ?? firstChoiceOf(candidatesOf(catalog, declaration.namespace, service, decision))?.id;
      return [service.name, active ?? null];
    }),
  );
}

function decisionsOf(
  { wanted: { declaration }, decisionOf }: Edit,
  next: Catalog,
  flows: readonly Flow[],
  marks: readonly Mark[],
  governed: ReadonlySet<string>,
): Map<string, ActiveDecision> {
  const past = { marks, governed, decisionOf };
  return new Map(
    singleActiveIn(declaration).map(({ name: service }) => {
      const clusters = clustersServing(next, declaration.namespace, service).map(({ record }) => record);
      const sources = flows.filter(({ to }) => to === service).map(({ from }) => from);
      return [service, inheritedBy({ service, clusters, sources }, past)];
    }),
  );
}

/** Leaves out the services whose active cluster the edit removes or breaks, because the hubs then promote any standby. */
function undisturbed({ wanted: { declaration } }: Edit, before: Outlook, next: Catalog, actives: Actives): Actives {
  const kept = new Map(actives);
  for (const { name, automatic_failover = true } of singleActiveIn(declaration)) {
    const id = actives.get(name);
    const servers = before.get(name) ?? [];
    const was = servers.find(({ hold }) => hold !== "standby");
    const will = clustersServing(next, declaration.namespace, name).find(({ record }) => record.clusterId === id);
    const isBroken = will?.record.state === "critical" && was?.cluster.record.state !== "critical";
    const isRemoved = !will && (was !== undefined || servers.length === 0);
    if (automatic_failover && (isBroken || isRemoved)) kept.delete(name);
  }
  return kept;
}

/** A rollback that leaves nothing but the replaced version has no other purpose than to return to it. */
function isAskedFor({ cluster_id, service, hold }: Revival, { allow, isRollback }: Edit, after: Outlook): boolean {
  const versions = new Set(after.get(service)?.map(({ version }) => version));
  return allow.includes(cluster_id) || (isRollback && hold === "replaced" && versions.size === 1);
}

/**
 * A passed check says nothing about another `Host` or authority. A change to the site's own `Host` is left to
 * `hostChangesOf`, because Cloudflare can send that only after the deployment that follows the apply.
 */
function changesHost({ present, wanted }: Edit, service: string): boolean {
  const [old, next] = [present, wanted].map(({ declaration }) =>
    declaration.services.find(({ name }) => name === service),
  );
  if (!old || !next) return false;
  return old.ca !== next.ca || (old.host_header !== next.host_header && next.host_header !== "site");
}

/** Returns null if a cluster that is meant to serve is known to work. */
function doubtAbout(
  servers: readonly Server[],
  remaining: readonly Server[],
  active: ClusterId | null | undefined,
  catalog: CatalogView,
  hasNewHost: boolean,
): Pick<Risk, "reasons" | "untried"> | null {
  const meant = servers.filter(({ id, serves, hold }) => (active ? id === active : serves || hold === null));
  const untried = meant.flatMap(({ cluster: { record }, isHealthy }) =>
    isUntried(record, catalog) || (hasNewHost && isHealthy && record.healthCheck && record.ttlMs === null)
      ? record
      : [],
  );
  const known = meant.filter(({ cluster }) => !untried.includes(cluster.record));
  // The target of a change that is under way is still a standby.
  const counted = new Set(remaining);
  if (known.some((each) => counted.has(each) || (each.hold === "standby" && each.isHealthy))) return null;
  const none = active ? `its active cluster ${active} would be removed, so promote another first` : "it has no cluster";
  const reasons = known.map((each) => `${each.id}: ${reasonOf(each)}`);
  return { untried, reasons: meant.length > 0 ? reasons : [none] };
}

function reasonOf({ cluster, isHealthy, isEligible, isWithheld }: Server): string {
  if (isHealthy && isWithheld) return "its version gets no clients";
  return isHealthy && isEligible ? "it fails its visitors" : cluster.record.reason;
}

/** The dropped hosts in whose place a similar one appears. */
function typosIn({ present, wanted }: Edit, dropped: readonly Flow[]): Unserved[] {
  const known = new Set(hostsOf(present.declaration));
  const added = hostsOf(wanted.declaration)
    .filter((host) => !known.has(host))
    .slice(0, MAX_COMPARED_HOSTS);
  const typos = hostsIn(dropped)
    .slice(0, MAX_COMPARED_HOSTS)
    .flatMap((host) => {
      const similar = nearestOf(host, added);
      const flow = dropped.find(({ hosts }) => hosts.has(host));
      const reasons = [`its site has visitors, and the file has ${similar} instead`];
      return similar && flow ? [{ service: flow.from, hosts: [host], reasons, similar_host: similar }] : [];
    });
  return typos.slice(0, MAX_TYPOS);
}

function formerNamesOf({ present, wanted }: Edit, flows: readonly Flow[]): Map<string, string> {
  const [old, next] = [present, wanted].map(({ declaration }) => new Set(declaration.services.map(({ name }) => name)));
  return new Map(flows.flatMap(({ from, to }) => (to && !old?.has(to) && !next?.has(from) ? [[to, from]] : [])));
}

function hostsIn(flows: readonly Flow[]): string[] {
  return [...new Set(flows.flatMap(({ hosts }) => [...hosts]))];
}
