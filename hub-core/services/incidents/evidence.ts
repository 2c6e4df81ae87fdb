/** Collects what an incident records besides its faults: the affected services, prior changes and sample decisions. */

import { namesNoTarget } from "../../admin/audit/index.ts";
import type { Splits } from "../../base/config/hub-config.ts";
import { cutToBytes } from "../../base/input/cut-to-bytes.ts";
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { type ClusterRecord, ID_BYTES } from "../../base/wire/catalog.ts";
import { GLOBAL_GROUP } from "../../base/wire/log.ts";
import type { MadeDecision } from "../../catalog/replay/index.ts";
import { onItsSide } from "../../catalog/routing/index.ts";
import { clustersServing } from "../../catalog/view/service-health.ts";
import type { Host, States } from "../../hub/feature.ts";
import { readmissionText } from "../active/text.ts";
import { singleActiveIn } from "../declaration/declaration.ts";
import { visitedStateOf } from "../serving/hub-state.ts";
import type { Server, ServingState } from "../serving/serving.ts";
import { isSick, type VisitorGroup } from "../serving/visitors.ts";
import { answeringLastResorts, isInWindow } from "./outages.ts";
import {
  type AffectedService,
  DETAIL_BYTES,
  FALLBACK_OF,
  type Fault,
  filtersIn,
  NO_FAILOVER,
  noneFor,
  type PriorChange,
} from "./records.ts";
import type { Scene, Serving } from "./scene.ts";

export type Sources = Pick<Host, "missingHubs" | "now" | "registry"> &
  States<"active" | "canaries" | "declarations" | "passiveHealth" | "traffic">;

type Service = Pick<AffectedService, "namespace" | "name">;

const LOOK_BACK_MS: DurationMs = 30 * 60_000;
/** A fault may show before the hub that made the change has answered, and their clocks differ. */
const LOOK_AHEAD_MS: DurationMs = 1_000;
const MAX_DECISIONS = 3;
const MOST_REMAINING = 3;
/** Stands for the remaining clusters if each serves only some of the visitors. */
const OTHERS = "clusters that their filters allow";

const OF_CLUSTER: Readonly<Record<string, string>> = {
  "cluster.drain": "was drained",
  "cluster.undrain": "was undrained",
  "cluster.maintenance": "got a maintenance window",
  "cluster.maintenance_end": "left its maintenance window",
  "cluster.remove": "was removed",
};
const OF_HUB: Readonly<Record<string, string>> = {
  "hub.drain": "was drained",
  "hub.undrain": "was undrained",
  "hub.shutdown": "was shut down",
  "hub.remove": "was removed",
};
const OF_SITES: Readonly<Record<string, string>> = {
  "sites.apply": "A sites file was applied",
  "sites.rollback": "The sites were rolled back",
  "sites.restore": "The sites were restored",
};

/** Returns the services that the faults name, followed by those that need a lost quorum or have a cluster in a lost region. */
export function servicesOf(faults: readonly Fault[], { registry: { catalog }, declarations }: Sources): Service[] {
  const named = faults.flatMap(({ namespace, services }) =>
    services.map((name) => ({ namespace: namespace ?? "", name })),
  );
  const regions = faults.filter(({ kind }) => kind === "region").map(({ name }) => name);
  const clusters =
    regions.length === 0 ? [] : [...catalog.clusters()].filter(({ record }) => regions.includes(record.region));
  return [
    ...named,
    ...(lacksQuorum(faults) ? declarations.all() : []).flatMap(({ declaration: file }) =>
      singleActiveIn(file).map(({ name }) => ({ namespace: file.namespace, name })),
    ),
    ...clusters.flatMap(({ record: { namespace, services } }) => services.map(({ name }) => ({ namespace, name }))),
  ];
}

function lacksQuorum(faults: readonly Fault[]): boolean {
  return faults.some(({ kind, name, end }) => kind === "quorum" && name === GLOBAL_GROUP && !end);
}

/** A change of the active cluster counts as done unless its promotion fails, because requests wait for it. */
export function servingIn(sources: Sources): Serving {
  const {
    active,
    passiveHealth: { sick },
    missingHubs,
  } = sources;
  const activeOf: ServingState["activeOf"] = (namespace, service) => {
    const { change, cluster_id } = active.of(namespace, service) ?? {};
    return change?.error === null ? change.to : cluster_id;
  };
  const lacksRecords = missingHubs.all.length > 0;
  return { ...visitedStateOf(sources, sick), activeOf, sick, lacksRecords };
}

/** Adds the reason to the outage of a service whose other clusters wait for their readmission, and removes it later. */
export function withFormerPrimaries(fault: Fault, { active }: Sources): Fault {
  const [first] = fault.seen;
  if (fault.kind !== "service" || fault.end || !first || filtersIn(fault).length > 0) return fault;
  const service = active.of(fault.namespace ?? "", fault.name);
  const [text] = service?.standby === null && service.change === null ? readmissionText(service) : [];
  if (text) return { ...fault, seen: [first, { ...first, detail: cutToBytes(`${NO_FAILOVER}${text}`, DETAIL_BYTES) }] };
  return { ...fault, seen: fault.seen.filter(({ detail }) => !detail.startsWith(NO_FAILOVER)) };
}

/** Reads the clusters of each service only when it is asked for, because few services fit into a report. */
export function* withRemainingOf(
  services: readonly Service[],
  faults: readonly Fault[],
  sources: Sources,
  scene: Scene,
): Iterable<AffectedService> {
  for (const { namespace, name } of services) yield withRemaining({ namespace, name }, faults, sources, scene);
}

/** Names only clusters that all visitors of the failed ones may use. */
function withRemaining(service: Service, faults: readonly Fault[], sources: Sources, scene: Scene): AffectedService {
  const { namespace, name } = service;
  const active = sources.active.of(namespace, name);
  // Without a quorum, no lease for an active cluster is renewed.
  if (scene.sites.isPaused(namespace, name) || (active && lacksQuorum(faults))) return { ...service, remaining: [] };
  const lasting = faults.filter(({ kind, end }) => kind !== "endpoint" && !end);
  // A failover follows failed checks, and errors do not cause one.
  const hasErrors = lasting.some(
    (fault) => fault.kind === "errors" && fault.clusterId && fault.namespace === namespace && fault.name === name,
  );
  const isSuccessor = ({ id, hold, isHealthy, cluster }: Server): boolean =>
    hold === "standby" &&
    isHealthy &&
    !active?.former_primaries?.includes(id) &&
    !isSick(cluster, name, scene.serving.sick);
  const isLost = touchedBy(lasting);
  const regions = new Set(faults.map(({ region }) => region));
  const remainingFor = (group: VisitorGroup): { readonly id: string; readonly isNear: boolean }[] => {
    const successors = active?.automatic_failover && !hasErrors ? group.allowed.filter(isSuccessor) : [];
    const untouched = [[...group.able, ...successors], group.lastResorts.filter(isInWindow)]
      .map((servers) => servers.filter(({ cluster }) => !isLost(cluster)))
      .find((servers) => servers.length > 0);
    if (untouched) return untouched.map(({ id, cluster }) => ({ id, isNear: regions.has(cluster.record.region) }));
    const answering = answeringLastResorts({ namespace, service: name }, group, scene);
    return answering.map(({ id }) => ({ id: cutToBytes(`the last resort ${id}`, ID_BYTES), isNear: true }));
  };
  const all = scene.groupsOf(namespace, name);
  const isTouched = touchedBy(faults);
  const affected = all.filter(
    ({ hasVisitors, allowed }) => hasVisitors && allowed.some(({ cluster }) => isTouched(cluster)),
  );
  const groups = affected.length > 0 ? affected : all.slice(0, 1);
  const remaining = groups.map(remainingFor);
  const stranded = groups.filter((_, index) => remaining[index]?.length === 0).map(({ text }) => text);
  if (stranded.includes("")) return { ...service, remaining: firstOf(fallbacksOf(service, sources)) };
  if (stranded.length > 0) return { ...service, remaining: [cutToBytes(noneFor(stranded), ID_BYTES)] };
  const [first = [], ...others] = remaining;
  const ofOthers = others.map((each) => new Set(each.map(({ id }) => id)));
  const common = first.filter(({ id }) => ofOthers.every((each) => each.has(id)));
  // The fault may have reached the neighbours too, and no message would say so.
  const named = common.some(({ isNear }) => !isNear) ? common.filter(({ isNear }) => !isNear) : common;
  return { ...service, remaining: named.length > 0 ? firstOf(named.map(({ id }) => id)) : [OTHERS] };
}

function firstOf(names: readonly string[]): string[] {
  return names.toSorted().slice(0, MOST_REMAINING);
}

/** The fallback of another site replaces the nodes, which stay in DNS without a cluster. */
function fallbacksOf({ namespace, name }: Service, { declarations }: Sources): string[] {
  return (declarations.of(namespace)?.declaration.sites ?? [])
    .filter(({ service, delivery, fallback }) => service === name && delivery === "dns" && fallback)
    .map(({ hosts, fallback }) => cutToBytes(`${FALLBACK_OF}${hosts[0]} (${fallback})`, ID_BYTES));
}

/** Returns the changes before `beganAt` that concern these services or the whole federation, newest first. */
export function changesBefore(beganAt: Millis, services: readonly Service[], sources: Sources): PriorChange[] {
  const { catalog, audits } = sources.registry;
  const clusters = new Map(
    services
      .flatMap(({ namespace, name }) => clustersServing(catalog, namespace, name))
      .map(({ record }) => [record.clusterId, record]),
  );
  const changes: PriorChange[] = [];
  const add = (change: PriorChange): void => {
    if (change.at < beganAt - LOOK_BACK_MS || change.at > beganAt + LOOK_AHEAD_MS) return;
    const target = cutToBytes(change.target, DETAIL_BYTES);
    const summary = cutToBytes(change.summary, DETAIL_BYTES);
    changes.push({ ...change, target, summary });
  };
  const audited = [...audits.hubs()].flatMap((hubId) => Array.from(audits.of(hubId), (each) => [hubId, each] as const));
  for (const [hubId, { action, target, subject, at, until, count }] of audited) {
    if (count === 0 || namesNoTarget({ target })) continue;
    const change = { at: until <= beganAt ? until : at, action, target: target || hubId, by: subject, namespace: null };
    const cluster = clusters.get(target);
    if (Object.hasOwn(OF_CLUSTER, action) && (cluster || !catalog.cluster(target)))
      add({ ...change, namespace: namespaceAt(at, cluster), summary: `Cluster ${target} ${OF_CLUSTER[action]}.` });
    else if (Object.hasOwn(OF_HUB, action)) add({ ...change, summary: `Hub ${change.target} ${OF_HUB[action]}.` });
    else if (Object.hasOwn(OF_SITES, action) && services.some(({ namespace }) => namespace === target))
      add({ ...change, namespace: target, summary: `${OF_SITES[action]} in the namespace ${target}.` });
    else if (action === "proposal.create" && target === "mpreg/config")
      for (const described of configChanges(services, sources.canaries.splits))
        add({ ...change, action: "config.set", ...described });
  }
  for (const { clusterId, namespace, registeredAt, services: offered } of clusters.values()) {
    const versions = offered.flatMap(({ name, version }) => (version === null ? [] : `${name} ${version}`));
    const summary = `Cluster ${clusterId} was registered${versions.length > 0 ? ` with ${versions.join(", ")}` : ""}.`;
    add({ at: registeredAt, action: "cluster.register", target: clusterId, by: "", namespace, summary });
  }
  return changes.sort((a, b) => b.at - a.at || (a.summary < b.summary ? -1 : 1));
}

/** The audit log names only a cluster's id. Returns "" if another namespace may have had the id at that time. */
function namespaceAt(at: Millis, cluster: ClusterRecord | undefined): string {
  if (!cluster || at < cluster.usedSince) return "";
  return cluster.decisions?.others.length && at <= cluster.registeredAt ? "" : cluster.namespace;
}

/** The audit log has no values, so this describes the splits that the change has left. */
function configChanges(services: readonly Service[], splits: Splits): Pick<PriorChange, "summary" | "namespace">[] {
  const described = services
    .filter(({ name }) => Object.hasOwn(splits, name))
    .map(({ namespace, name }) => {
      const arms = (splits[name] ?? []).map(
        ({ share, version, tags }) => `${Math.round(share * 10_000) / 100} % to ${version ?? tags.join("+")}`,
      );
      return { namespace, summary: `The configuration was changed. The split of ${name} sends ${arms.join(" and ")}.` };
    });
  return described.length > 0 ? described : [{ namespace: null, summary: "The configuration was changed." }];
}

/** Asks where a client goes who is next to a cluster that the incident touches. */
export function sampleQuestions(
  incidentId: string,
  faults: readonly Fault[],
  services: readonly Service[],
  sources: Sources,
): MadeDecision["question"][] {
  // The router does not choose the cluster of a `single_active` service.
  const routed = services.filter(({ namespace, name }) => !sources.active.of(namespace, name));
  const clients = routed.flatMap(({ namespace, name }) =>
    clustersServing(sources.registry.catalog, namespace, name)
      .filter(touchedBy(faults))
      .map(({ record }) => ({ namespace, service: name, record })),
  );
  return clients.slice(0, MAX_DECISIONS).map(({ namespace, service, record }, index) => {
    const decisionId = `${incidentId}-${index + 1}`;
    const question = {
      service,
      namespace,
      position: { ...record.coordinates, source: "query", place: record.region },
      ...({ tags: [], version: null, jurisdiction: null, exclude: [], sticky: null, maxAgeMs: null } as const),
      limit: 3,
      explain: true,
      strategy: "best",
      decisionId,
    } as const;
    return { ...onItsSide(question, sources.canaries.splits), decisionId };
  });
}

function touchedBy(faults: readonly Fault[]): (cluster: ClusterView) => boolean {
  const regions = new Set(faults.flatMap(({ kind, name }) => (kind === "region" ? name : [])));
  const clusters = new Set(faults.map(({ clusterId }) => clusterId));
  return ({ record }) => regions.has(record.region) || clusters.has(record.clusterId);
}
