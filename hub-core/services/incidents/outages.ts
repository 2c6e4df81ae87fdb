/** Finds the visitors whom no copy can serve (INC-22). `serving/visitors.ts` defines who can serve them. */
import { cutToBytes } from "../../base/input/cut-to-bytes.ts";
import { isHttp } from "../../base/network/endpoint-address.ts";
import type { ClusterId, DurationMs, Millis } from "../../base/types.ts";
import { type ClusterRecord, ID_BYTES, isGone } from "../../base/wire/catalog.ts";
import { type ServiceName, serviceKey } from "../active/lease.ts";
import { isInConsulMaintenance } from "../serving/consul-maintenance.ts";
import type { Server } from "../serving/serving.ts";
import type { VisitorGroup } from "../serving/visitors.ts";
import { RECENT_MS } from "../traffic/recent-visits.ts";
import { afterRegistration, afterReturn, RETURN_GRACE_MS } from "./grace.ts";
import { type Fault, filtersIn, NONE_FITS, noneFor } from "./records.ts";
import { type Found, NOWHERE, type Scene, seenBy } from "./scene.ts";

/** Only the requests of this service can show whether its visitors are served since that time. */
export interface Doubt extends ServiceName {
  readonly since: Millis;
  /** True if earlier successes prove nothing, because the cluster has most likely died at that time. */
  readonly isLikelyDead?: boolean;
}

/** A group of visitors without an able copy, for which nobody has planned that. */
interface Outage extends ServiceName {
  readonly group: VisitorGroup;
  readonly since: Millis;
}

/** Time for the other hubs to report that visitors are still served. */
const EVIDENCE_MS: DurationMs = 1_000;
/** Visitors get the nearest last resorts, so a longer list would only fill the hubs' alarms. */
const MOST_DOUBTED = 8;

/** False for a cluster that is drained or in maintenance, whatever its checks say. */
export function isTroubled(record: ClusterRecord): boolean {
  const { state, services } = record;
  const isFailing = state === "critical" || (state === "warning" && services.some(({ healthy }) => !healthy));
  return isFailing && !isInConsulMaintenance(record);
}

export function isInWindow({ cluster }: Server): boolean {
  return cluster.record.state === "maintenance";
}

/** A copy that serves in spite of its window passes its checks. Any other last resort may be dead. */
export function hasCopy({ able, lastResorts }: VisitorGroup): boolean {
  return able.length > 0 || lastResorts.some(isInWindow);
}

/**
 * Returns one fault for each service without a copy, or else for each of its filters without one. `recorded` are the
 * faults of the open incidents.
 */
export function findOutages(scene: Scene, recorded: readonly Fault[]): Found[] {
  const unserved = [...outagesIn(scene, recorded)].filter((outage) => !isSaved(outage, scene));
  return [...Map.groupBy(unserved, serviceKey).values()].flatMap((outages) => {
    const whole = outages.find(({ group }) => group.text === "");
    return (whole ? [whole] : outages).map((outage) => faultOf(outage, scene));
  });
}

/** The doubts about the last resorts of visited services. */
export function doubtedLastResorts(scene: Scene): Doubt[] {
  return [...outagesIn(scene, [], true)].flatMap((outage) => doubtsOf(outage, scene));
}

/** The last resorts that fail their checks, and have served the latest requests of the group. */
export function answeringLastResorts(name: ServiceName, group: VisitorGroup, scene: Scene): Server[] {
  const outage = { ...name, group, since: 0 };
  if (!scene.isVisited(name.namespace, name.service)) return [];
  return triedFor(outage, scene).filter((server) => {
    const { namespace, service } = doubtOf(server, outage);
    return isAnswering({ namespace, name: service }, scene);
  });
}

export function latestAnswers(
  { namespace, name }: Pick<Fault, "namespace" | "name">,
  { alarms, catalog }: Pick<Scene, "alarms" | "catalog">,
): boolean[] {
  return [...alarms]
    .flatMap(([hubId, { answering }]) => (isGone(catalog.hub(hubId)?.state ?? "left") ? [] : answering))
    .flatMap((each) => (each.namespace === namespace && each.service === name ? each.isServed : []));
}

export function isAnswering(
  fault: Pick<Fault, "namespace" | "name">,
  scene: Pick<Scene, "alarms" | "catalog">,
): boolean {
  const answers = latestAnswers(fault, scene);
  return answers.length > 0 && !answers.includes(false);
}

/** The name under which hubs share the answers of one cluster. No service's name has a blank. */
export function serviceAtCluster(service: string, clusterId: ClusterId): string {
  return cutToBytes(`${service} ${clusterId}`, ID_BYTES);
}

function* outagesIn(scene: Scene, recorded: readonly Fault[], onlyVisited = false): Iterable<Outage> {
  const { catalog, serving, now } = scene;
  const troubled = [...catalog.clusters()].flatMap(({ record }) =>
    isTroubled(record) ? record.services.map(({ name }) => ({ namespace: record.namespace, service: name })) : [],
  );
  const open = recorded.filter(({ kind, end }) => kind === "service" && !end);
  const judged = new Set<string>();
  for (const { namespace, service } of [...troubled, ...serving.sick, ...scene.failingFilters]) {
    const key = `${namespace}/${service}`;
    if (judged.has(key)) continue;
    judged.add(key);
    if (onlyVisited && !scene.isVisited(namespace, service)) continue;
    const groups = scene.groupsOf(namespace, service);
    // A service without any cluster is the fault of `VanishedServices`.
    if (groups.every(({ allowed }) => allowed.length === 0)) continue;
    const named = open.flatMap((fault) =>
      fault.namespace === namespace && fault.name === service ? filtersIn(fault) : [],
    );
    for (const group of groups) {
      if (hasCopy(group) || (!group.hasVisitors && groups.some(hasCopy))) continue;
      const { allowed, text, failedAt } = group;
      const sick = sickOf(group, service, scene);
      const hasFailed = sick.length > 0 || allowed.some(({ cluster }) => isTroubled(cluster.record));
      // A filter stays in use for a day after its copies were retired, so a drain counts only once a visit has failed.
      const isMissed = text !== "" && (Math.abs(now - failedAt) < RECENT_MS || named.includes(text));
      if (!hasFailed && !isMissed) continue;
      const times = [...allowed.map(({ cluster }) => cluster.record.stateSince), ...sick.map(({ since }) => since)];
      yield { namespace, service, group, since: times.length > 0 ? times.reduce((a, b) => Math.max(a, b)) : failedAt };
    }
  }
}

function sickOf({ allowed }: VisitorGroup, service: string, { serving }: Scene): Scene["serving"]["sick"] {
  const healthy = new Set(allowed.flatMap(({ id, isHealthy }) => (isHealthy ? id : [])));
  return serving.sick.filter((each) => each.service === service && healthy.has(each.clusterId));
}

function faultOf(outage: Outage, scene: Scene): Found {
  const { catalog, self, stateBeganAt, absence } = scene;
  const { namespace, service: name, group, since } = outage;
  const clusters = group.allowed.map(({ cluster }) => cluster);
  const failing = clusters.filter(({ record }) => isTroubled(record));
  const sick = sickOf(group, name, scene);
  const causes = [
    ...(failing.length + sick.length > 0 ? failing : clusters).map(({ owner, record }) => {
      const { clusterId, stateSince, state, reason } = record;
      return { clusterId, since: stateSince, hubId: owner, detail: isTroubled(record) ? reason : state };
    }),
    ...sick,
  ];
  const last = causes.length > 0 ? causes.reduce((a, b) => (b.since > a.since ? b : a)) : undefined;
  const detail = last ? `${last.clusterId}: ${last.detail}` : NONE_FITS;
  const mayServe = doubtsOf(outage, scene).some(({ isLikelyDead }) => !isLikelyDead);
  const started = failing.map(({ record }) => afterRegistration(record, stateBeganAt));
  return {
    ...NOWHERE,
    kind: "service",
    name,
    namespace,
    region: (last && catalog.cluster(last.clusterId)?.record.region) ?? null,
    services: [name],
    since,
    seen: [detail, ...(group.text === "" ? [] : [noneFor([group.text])])].map((each) =>
      seenBy(last?.hubId ?? self.hubId, each, catalog),
    ),
    occurrence: since,
    notBefore: Math.max(
      sick.length === 0 && started.length > 0 ? Math.min(...started) : 0,
      ...failing.map(({ record }) => afterReturn(record, scene)),
      mayServe ? Math.max(...clusters.map(({ record }) => stateBeganAt(record))) + EVIDENCE_MS : 0,
      // A hub that runs again does not know yet what the visitors get.
      mayServe && absence ? absence.until + RETURN_GRACE_MS : 0,
    ),
  };
}

function isSaved(outage: Outage, scene: Scene): boolean {
  return answeringLastResorts(outage, outage.group, scene).length > 0;
}

function doubtsOf(outage: Outage, scene: Scene): Doubt[] {
  if (!scene.isVisited(outage.namespace, outage.service)) return [];
  return triedFor(outage, scene).map((server) => doubtOf(server, outage));
}

/** An application outlives its agent, unless the agent carries its traffic. Only a site still tries it then. */
function triedFor({ namespace, service, group }: Outage, { hasSite }: Scene): Server[] {
  const isOfSite = group.text === "" && hasSite(namespace, service);
  const orphans = group.allowed.filter(({ cluster: { record } }) => {
    const isSilent = isTroubled(record) && record.cause === "heartbeat";
    return isOfSite && isSilent && record.endpoints.some(({ url }) => isHttp(url));
  });
  return [...group.lastResorts, ...orphans]
    .toSorted((a, b) => Number(isLikelyDead(a)) - Number(isLikelyDead(b)))
    .slice(0, MOST_DOUBTED);
}

/** The requests of a whole service say nothing about one filter, and the proxy answers some of them itself. */
function doubtOf(server: Server, { namespace, service, group, since }: Outage): Doubt {
  if (group.text === "" && !isLikelyDead(server)) return { namespace, service, since };
  return { namespace, service: serviceAtCluster(service, server.id), since, isLikelyDead: isLikelyDead(server) };
}

function isLikelyDead({ cluster: { record } }: Server): boolean {
  return record.checkFailure ? record.checkFailure !== "degraded" : record.cause !== "heartbeat";
}
