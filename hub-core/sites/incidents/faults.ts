/** Derives the current faults from the catalog and the hubs' alarms. Hubs with equal records find equal faults. */

import { cutToBytes } from "../../base/input/cut-to-bytes.ts";
import type { CatalogView, ClusterView, HubView } from "../../base/machine/catalog-view.ts";
import { type DurationMs, type HubId, type HubIdentity, type Millis, TIERS } from "../../base/types.ts";
import { type ClusterRecord, isGone } from "../../base/wire/catalog.ts";
import {
  type Alarms,
  DETAIL_BYTES,
  type ErrorAlarm,
  FAULT_KINDS,
  type Fault,
  type QuorumAlarm,
} from "../../base/wire/incident-records.ts";
import { clustersServing, isHealthy } from "../../catalog/view/service-health.ts";
import { isServed, type ServingState, serversOf } from "../serving/serving.ts";

export interface Found extends Fault {
  /** Distinguishes this occurrence from earlier ones, and is the same on every hub that sees it. */
  readonly occurrence: number;
  /** The fault opens no incident before this time, because it may belong to a normal start. */
  readonly notBefore: Millis;
}

export interface Scene {
  readonly self: HubIdentity;
  readonly startedAt: Millis;
  readonly now: Millis;
  readonly catalog: CatalogView;
  readonly serving: ServingState;
  readonly alarms: ReadonlyMap<HubId, Alarms>;
  isSettled(alarm: ErrorAlarm): boolean;
}

/** Time for a new cluster to pass its first check, and for the other hubs to start after this one. */
const START_GRACE_MS: DurationMs = 60_000;
/** The alarms of a failed hub count this long, so that the hub which now gets its traffic can raise them again. */
const ALARMS_OUTLIVE_MS: DurationMs = 30_000;
const MAX_SERVICES_NAMED = 8;
const HOUR_MS: DurationMs = 3_600_000;
const NOWHERE = { namespace: null, region: null, clusterId: null, services: [], end: null, notBefore: 0 } as const;

/** Names the thing that fails, without the time. */
export function subjectOf({ kind, namespace, name, clusterId }: Fault): string {
  if (kind === "errors") return `errors/${namespace}/${name}/${clusterId ?? ""}`;
  return kind === "service" ? `service/${namespace}/${name}` : `${kind}/${name}`;
}

export function causesFirst(a: Fault, b: Fault): number {
  const byKind = FAULT_KINDS.indexOf(a.kind) - FAULT_KINDS.indexOf(b.kind);
  return byKind || a.since - b.since || (subjectOf(a) < subjectOf(b) ? -1 : 1);
}

export function hurtsVisitors({ kind }: Fault): boolean {
  return kind === "errors" || kind === "service";
}

/** False for a cluster that is drained or in maintenance, whatever its checks say. */
export function isTroubled({ state, services }: ClusterRecord): boolean {
  return state === "critical" || (state === "warning" && services.some(({ healthy }) => !healthy));
}

/** False if the catalog already explains the errors, because their cluster or their whole service is out of service. */
export function isUnexplained(
  catalog: CatalogView,
  { namespace, service, clusterId }: Pick<ErrorAlarm, "namespace" | "service" | "clusterId">,
  serving: ServingState,
): boolean {
  if (clusterId !== null) {
    const cluster = catalog.cluster(clusterId);
    return cluster !== undefined && isHealthy(cluster, service);
  }
  const servers = serversOf(serving, namespace, service);
  if (servers.length === 0) return true;
  // Without a troubled cluster, the service gets no fault of its own, and only its errors show the outage.
  const hasFault = !isServed(servers) && servers.some(({ cluster }) => isTroubled(cluster.record));
  return !hasFault && servers.some((server) => server.isHealthy);
}

/** Returns one fault for each subject, with causes first. */
export function findFaults(scene: Scene): Found[] {
  const troubled = [...scene.catalog.clusters()].filter(({ record }) => isTroubled(record));
  const all = [
    ...lostRegions(scene),
    ...troubled.filter(({ record }) => record.state === "critical").map((cluster) => failedCluster(cluster, scene)),
    ...downServices(troubled, scene),
    ...raisedAlarms(scene),
  ];
  const bySubject = new Map<string, Found>();
  for (const fault of all.sort(causesFirst)) {
    const first = bySubject.get(subjectOf(fault));
    bySubject.set(subjectOf(fault), first ? { ...first, seen: [...first.seen, ...fault.seen].slice(0, 2) } : fault);
  }
  return [...bySubject.values()];
}

/** Explains why a fault is no longer found. Returns null if the records that would show it are merely missing. */
export function outcomeOf(fault: Fault, catalog: CatalogView): NonNullable<Fault["end"]>["outcome"] | null {
  const hubs = [...catalog.hubs()];
  if (fault.kind === "quorum") return "recovered";
  if (fault.kind === "region")
    return hubs.some(({ region, state }) => region === fault.name && !isGone(state)) ? "recovered" : "removed";
  const clusters =
    fault.clusterId === null
      ? clustersServing(catalog, fault.namespace ?? "", fault.name)
      : [catalog.cluster(fault.clusterId)].filter((cluster) => cluster !== undefined);
  if (clusters.length === 0) {
    // Hubs store only their own records, so after a restart those of a hub that is still down are missing.
    const owner = catalog.hub(fault.seen[0]?.hubId ?? "");
    const holders = owner ? [owner] : hubs.filter(({ region }) => region === fault.region);
    return holders.some(({ state, record }) => state !== "left" && record === null) ? null : "removed";
  }
  const states = clusters.map(({ record }) => record.state);
  if (states.some((state) => state === "passing" || state === "warning")) return "recovered";
  return states.includes("critical") ? "failed_over" : "drained";
}

function* lostRegions(scene: Scene): Iterable<Found> {
  const { catalog, self } = scene;
  for (const region of catalog.regions()) {
    const hubs = [...catalog.hubs()].filter((hub) => hub.region === region);
    const failed = hubs.filter(hasFailed).sort(byRank);
    if (!failed[0] || !hubs.every(({ state }) => isGone(state))) continue;
    yield {
      ...NOWHERE,
      kind: "region",
      name: region,
      region,
      since: Math.max(...failed.map(({ hubId }) => catalog.hubSince(hubId))),
      seen: [seenBy(self.hubId, `no answer from ${failed.map(({ hubId }) => hubId).join(", ")}`, catalog)],
      // A failed hub can return only with a higher incarnation.
      occurrence: failed[0].incarnation,
      notBefore: afterStart(failed, scene),
    };
  }
}

function failedCluster(cluster: ClusterView, { catalog, now }: Scene): Found {
  const { clusterId, namespace, region, services, stateSince, checkViews } = cluster.record;
  return {
    kind: "cluster",
    name: clusterId,
    namespace,
    region,
    clusterId,
    services: services.slice(0, MAX_SERVICES_NAMED).map(({ name }) => name),
    since: stateSince,
    end: null,
    seen: checkViews?.length
      ? checkViews.map(({ hubId, region, detail }) => ({ hubId, region, detail }))
      : [seenBy(cluster.owner, cluster.record.reason, catalog)],
    occurrence: stateSince,
    notBefore: afterRegistration(cluster.record, now),
  };
}

function* downServices(troubled: readonly ClusterView[], { catalog, serving, now }: Scene): Iterable<Found> {
  const visited = new Set<string>();
  for (const { record } of troubled) {
    for (const { name } of record.services) {
      const { namespace } = record;
      if (visited.has(`${namespace}/${name}`)) continue;
      visited.add(`${namespace}/${name}`);
      const servers = serversOf(serving, namespace, name);
      if (isServed(servers)) continue;
      const clusters = servers.map(({ cluster }) => cluster);
      const since = Math.max(...clusters.map((cluster) => cluster.record.stateSince));
      const failing = clusters.filter((cluster) => isTroubled(cluster.record));
      const last = failing.reduce((a, b) => (b.record.stateSince > a.record.stateSince ? b : a));
      yield {
        ...NOWHERE,
        kind: "service",
        name,
        namespace,
        region: last.record.region,
        services: [name],
        since,
        seen: [seenBy(last.owner, `${last.record.clusterId}: ${last.record.reason}`, catalog)],
        occurrence: since,
        notBefore: Math.min(...failing.map((cluster) => afterRegistration(cluster.record, now))),
      };
    }
  }
}

function* raisedAlarms(scene: Scene): Iterable<Found> {
  const { catalog, now } = scene;
  for (const [hubId, { errors, quorums }] of scene.alarms) {
    const isThere = !isGone(catalog.hub(hubId)?.state ?? "left");
    if (isThere) yield* quorums.flatMap((alarm) => lostQuorum(hubId, alarm, scene));
    if (!isThere && Math.abs(now - catalog.hubSince(hubId)) >= ALARMS_OUTLIVE_MS) continue;
    for (const alarm of errors)
      if (isUnexplained(catalog, alarm, scene.serving) && !scene.isSettled(alarm))
        yield risingErrors(hubId, alarm, catalog);
  }
}

/** The alarm of a hub that was cut off arrives after the partition, so this hub must miss one of the voters too. */
function lostQuorum(hubId: HubId, { group, term, have, need, missing }: QuorumAlarm, scene: Scene): Found[] {
  const { catalog } = scene;
  const failed = missing.flatMap((id) => catalog.hub(id) ?? []).filter(hasFailed);
  if (failed.length === 0) return [];
  const detail = `${have} of the ${need} required votes, no answer from ${missing.join(", ")}`;
  const since = Math.max(...failed.map((hub) => catalog.hubSince(hub.hubId)));
  const seen = [seenBy(hubId, detail, catalog)];
  return [
    { ...NOWHERE, kind: "quorum", name: group, since, seen, occurrence: term, notBefore: afterStart(failed, scene) },
  ];
}

function risingErrors(hubId: HubId, alarm: ErrorAlarm, catalog: CatalogView): Found {
  const { namespace, service, clusterId, since, requests, failed } = alarm;
  return {
    ...NOWHERE,
    kind: "errors",
    name: service,
    namespace,
    region: (clusterId !== null && catalog.cluster(clusterId)?.record.region) || null,
    clusterId,
    services: [service],
    since,
    seen: [seenBy(hubId, `${failed} of ${requests} requests failed`, catalog)],
    // Each hub sees the errors begin at a slightly different time.
    occurrence: Math.floor(since / HOUR_MS),
  };
}

/** A hub that stops after a drain was stopped on purpose. */
function hasFailed({ state, record }: HubView): boolean {
  return state === "failed" && !record?.draining;
}

/** A hub without a record has not been seen since this one started. */
function afterStart(failed: readonly HubView[], { startedAt }: Scene): Millis {
  return failed.some(({ record }) => record !== null) ? 0 : startedAt + START_GRACE_MS;
}

/** A cluster may register before it is ready, as Consul's services do. */
function afterRegistration({ stateSince, registeredAt }: ClusterRecord, now: Millis): Millis {
  const isNew = stateSince <= registeredAt && registeredAt - stateSince < 1_000;
  return isNew && Math.abs(now - stateSince) < START_GRACE_MS ? stateSince + START_GRACE_MS : 0;
}

function byRank(a: HubView, b: HubView): number {
  return TIERS.indexOf(a.tier) - TIERS.indexOf(b.tier) || (a.hubId < b.hubId ? -1 : 1);
}

function seenBy(hubId: HubId, detail: string, catalog: CatalogView): Fault["seen"][number] {
  return { hubId, region: catalog.hub(hubId)?.region ?? "", detail: cutToBytes(detail, DETAIL_BYTES) };
}
