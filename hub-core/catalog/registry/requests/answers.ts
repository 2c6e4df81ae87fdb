/** The registry's HTTP response bodies, with snake_case fields and ISO 8601 times. */

import { type FailingEndpoint, shownFaults } from "../../../base/checks/endpoints.ts";
import { writtenCheckOptions } from "../../../base/checks/options.ts";
import { type ByLabel, byLabel, labelOf } from "../../../base/cluster-labels.ts";
import type { CatalogView, ClusterView, HubView } from "../../../base/machine/catalog-view.ts";
import { covers, type Namespaces } from "../../../base/namespaces.ts";
import { greatCircleKm } from "../../../base/network/great-circle.ts";
import type { Listing } from "../../../base/problem.ts";
import { isoTime } from "../../../base/time/iso-time.ts";
import {
  type Coordinates,
  downGroupOf,
  type GroupId,
  type HubId,
  type Json,
  type Millis,
  type RegionId,
  type Tier,
} from "../../../base/types.ts";
import type {
  CheckView,
  ClusterRecord,
  ClusterState,
  MemberState,
  OfferedService,
  SummaryRecord,
} from "../../../base/wire/catalog.ts";
import { decisionsOf } from "../conversion/records.ts";
import type { HubDirectory } from "../merged/hub-directory.ts";
import type { RecordForm } from "../merged/store-view.ts";
import { drainedBy, isInstanceDraining } from "../model/merge.ts";
import { currentWindow, pendingWindows } from "../model/windows.ts";
import { carries } from "../owned/owned-cluster.ts";
import { isServing, type Offer, type ServiceTotals, serviceTotals } from "../owned/summary.ts";
import type { LogsAnswer } from "./completeness.ts";

export interface HubAnswer {
  readonly hub_id: HubId;
  readonly tier: Tier;
  readonly region: string;
  readonly coordinates: Coordinates;
  readonly state: MemberState;
  readonly incarnation: number;
  readonly parent: HubId | null;
  readonly children: readonly HubId[];
  /** This field and the following ones are null until the hub's own record has arrived. */
  readonly clusters: number | null;
  readonly capacity: number | null;
  readonly load: number | null;
  readonly draining: boolean | null;
  readonly version: string | null;
  /** Where Cloudflare runs the hub, and how far that is from `coordinates`. Absent if it is unknown. */
  readonly data_centre?: { readonly code: string; readonly distance_km: number };
}

/** Options are absent if they have their defaults. */
interface CheckAnswer {
  readonly url: string;
  readonly interval_ms: number;
  readonly timeout_ms: number;
  readonly method?: string | undefined;
  readonly host?: string | undefined;
  readonly header_names?: readonly string[];
  readonly status?: readonly number[] | undefined;
  readonly body_contains?: string | undefined;
}

export interface ClusterAnswer extends ByLabel<string | null> {
  readonly cluster_id: string;
  readonly hub_id: HubId;
  readonly home_hub_id: HubId;
  readonly incarnation: number;
  readonly region: string;
  readonly coordinates: Coordinates;
  readonly endpoints: ClusterRecord["endpoints"];
  /** The endpoints that get no clients, while others do. */
  readonly failing_endpoints?: readonly FailingEndpoint[] | undefined;
  readonly services: readonly Omit<OfferedService, "demand">[];
  readonly health_check: CheckAnswer | null;
  /** The results of the owner and of a hub in another region. Absent unless the check fails and both have a result. */
  readonly check_views?: readonly (Omit<CheckView, "hubId"> & { readonly hub_id: HubId })[];
  readonly ttl_ms: number | null;
  /** Absent unless the token of the cluster's agent is about to expire, or has expired. */
  readonly token_expires_at?: string;
  /** Null if `registry.deregister_after` applies. */
  readonly deregister_after_ms: number | null;
  /** True if the cluster is declared instead of registered. */
  readonly declared: boolean;
  readonly namespace: string;
  /** Absent on local hubs for clusters of other regions, whose records arrive without full metadata. */
  readonly metadata?: Json;
  readonly state: ClusterState;
  readonly reason: string;
  /** Why the cluster is unhealthy. It is `heartbeat` whenever the TTL has run out. */
  readonly cause: ClusterRecord["cause"];
  /** True while the cluster is critical and fails its check or its probes, whatever `cause` is. */
  readonly check_failing: boolean;
  readonly state_since_at: string;
  readonly ramp_until_at: string | null;
  readonly load: number;
  readonly in_flight: number;
  readonly check_rtt_ms: number | null;
  /** True from a drain until the undrain, even while `state` is `maintenance`. */
  readonly draining: boolean;
  /** It is `operator` if both have drained the cluster. */
  readonly drained_by: "operator" | "instance" | null;
  readonly instance_draining: boolean;
  /** The identity of the present registration. */
  readonly registration: number;
  /** The current or next window. */
  readonly maintenance: { readonly starts_at: string; readonly ends_at: string } | null;
  /** All windows that have not ended. Absent if there is none. */
  readonly windows?: readonly { readonly starts_at: string; readonly ends_at: string; readonly force: boolean }[];
  /** Only in the answer to a change of the windows. */
  readonly warnings?: readonly string[];
  /** False while no live hub checks the cluster. `state` is then the last known state. */
  readonly vouched: boolean;
  readonly updated_at: string;
  readonly age_ms: number;
}

export interface ServiceAnswer extends ServiceTotals {
  readonly name: string;
  readonly regions: readonly string[];
}

/** A group and its coordinator, according to the catalog. */
export interface GroupAnswer {
  readonly group: GroupId;
  readonly parent: HubId;
  /** Null while the group has no coordinator. */
  readonly coordinator: HubId | null;
  /** True if the coordinator is a child that replaces the parent. */
  readonly acting: boolean;
  /** Term in which the coordinator was elected; null if it coordinates by configuration alone. */
  readonly term: number | null;
  readonly since_at: string | null;
}

/** The latest summary published by a region's coordinator. */
export interface RegionAnswer {
  readonly region: RegionId;
  readonly hubs: number;
  readonly clusters: number;
  readonly healthy: number;
  /**
   * If a summary cannot hold all services, it lists those with the most clusters. Empty for a caller that is limited to
   * namespaces, because a summary does not tell them apart.
   */
  readonly services: readonly Omit<ServiceAnswer, "regions">[];
  readonly updated_at: string;
}

export interface ServiceDetail extends ServiceAnswer, Listing {
  readonly by_region: readonly (Omit<ServiceAnswer, "name" | "regions"> & { readonly region: RegionId })[];
  readonly offered_by: readonly (Pick<ClusterAnswer, "cluster_id" | "hub_id" | "region" | "namespace" | "state"> &
    Omit<ClusterAnswer["services"][number], "name">)[];
  readonly catalog_version: number;
}

export interface RegistryStatus {
  readonly hubs: readonly HubAnswer[];
  readonly clusters: { readonly total: number; readonly healthy: number; readonly draining: number };
  readonly services: number;
  readonly summaries: readonly RegionAnswer[];
  readonly groups: readonly GroupAnswer[];
  readonly missing_hubs?: readonly HubId[];
  readonly removed_regions: readonly RegionId[];
  readonly catalog_version: number;
}

interface CatalogPage extends Listing {
  readonly next_cursor: string | null;
  readonly catalog_version: number;
}

/** Counts the clusters that the caller may see. */
export interface ClusterTotals {
  readonly clusters: number;
  /** The clusters that do not serve one of their services. */
  readonly unhealthy: number;
  /** True if any cluster is outside the default namespace. */
  readonly has_namespaces: boolean;
  /** The clusters on all pages of this listing. */
  readonly found: number;
  readonly found_services: number;
  /** The first of the services found, with the worst first. */
  readonly services: readonly {
    readonly namespace: string;
    readonly name: string;
    readonly clusters: number;
    readonly healthy: number;
  }[];
}

export interface ClusterPage extends CatalogPage {
  readonly clusters: readonly ClusterAnswer[];
  readonly totals?: ClusterTotals;
}

export interface RegistryAnswers {
  "registry-status": RegistryStatus;
  "registry-logs": LogsAnswer;
  "cluster-list": ClusterPage;
  "cluster-get": ClusterAnswer;
  "service-list": CatalogPage & { readonly services: readonly ServiceAnswer[] };
  "service-get": ServiceDetail;
  "cluster-register": Pick<ClusterAnswer, "cluster_id" | "hub_id" | "ttl_ms"> & {
    readonly catalog_version: number;
    readonly registration: number;
    readonly has_standby?: boolean;
    readonly spread_ms?: number;
  };
  "cluster-heartbeat": Pick<ClusterAnswer, "ttl_ms"> & {
    readonly cut_off?: boolean;
    readonly unhealthy_threshold?: number;
    readonly has_standby?: boolean;
    readonly spread_ms?: number;
  };
  "hub-remove": { readonly hub_id: HubId; readonly state: "left" };
  "cluster-remove": null;
  "cluster-check": null;
  "cluster-drain": ClusterAnswer;
  "cluster-undrain": ClusterAnswer;
  "cluster-maintenance": ClusterAnswer;
  "cluster-maintenance-end": ClusterAnswer;
}

function hubAnswer(hub: HubView, children: readonly HubId[]): HubAnswer {
  const { hubId, tier, region, coordinates, state, incarnation, parent, record } = hub;
  const runsAt = record?.dataCentre;
  return {
    hub_id: hubId,
    tier,
    region,
    coordinates: { latitude: coordinates.latitude, longitude: coordinates.longitude },
    state,
    incarnation,
    parent,
    children,
    clusters: record?.clusters ?? null,
    capacity: record?.capacity ?? null,
    load: record?.load ?? null,
    draining: record?.draining ?? null,
    version: record?.softwareVersion ?? null,
    ...(runsAt && {
      data_centre: { code: runsAt.code, distance_km: Math.round(greatCircleKm(coordinates, runsAt.coordinates)) },
    }),
  };
}

/** Formats a cluster for the API. `form` says whether this hub has the full record or only the fields for routing. */
export function clusterAnswer({ owner, record, vouched }: ClusterView, now: Millis, form: RecordForm): ClusterAnswer {
  const { checkViews, coordinates } = record;
  const decisions = decisionsOf(record);
  const registration = record.registeredAt;
  const by = drainedBy(decisions, registration);
  const windows = pendingWindows(decisions.window, now).map(({ startsAt, endsAt, isAbsolute }) => ({
    starts_at: isoTime(startsAt),
    ends_at: isoTime(endsAt),
    force: isAbsolute,
  }));
  const maintenance = (windows.length > 0 && currentWindow(decisions.window, now)) || null;
  return {
    cluster_id: record.clusterId,
    hub_id: owner,
    home_hub_id: record.homeHub,
    incarnation: record.incarnation,
    region: record.region,
    coordinates: { latitude: coordinates.latitude, longitude: coordinates.longitude },
    endpoints: record.endpoints.map(({ url, weight }) => ({ url, weight })),
    ...shownFaults(record),
    services: record.services.map(({ demand: _, ...offered }) => offered),
    health_check: checkAnswer(record),
    ...(checkViews && { check_views: checkViews.map(({ hubId, ...view }) => ({ hub_id: hubId, ...view })) }),
    ttl_ms: record.ttlMs,
    ...(record.expiringToken && { token_expires_at: isoTime(record.expiringToken.expiresAt) }),
    deregister_after_ms: record.deregisterAfterMs,
    declared: record.declaredIn > 0,
    namespace: record.namespace,
    ...byLabel((name) => labelOf(record, name)),
    ...(form === "whole" ? { metadata: record.metadata } : {}),
    state: record.state,
    reason: record.reason,
    cause: record.cause,
    check_failing: record.checkFailure !== null,
    state_since_at: isoTime(record.stateSince),
    ramp_until_at: record.rampUntil === null || !carries(record.state) ? null : isoTime(record.rampUntil),
    load: record.load,
    in_flight: record.inFlight,
    check_rtt_ms: record.checkRttMs,
    draining: by !== null,
    drained_by: by,
    instance_draining: isInstanceDraining(decisions, registration),
    registration,
    maintenance: maintenance && { starts_at: isoTime(maintenance.startsAt), ends_at: isoTime(maintenance.endsAt) },
    ...(windows.length > 0 && { windows }),
    vouched,
    updated_at: isoTime(record.updatedAt),
    age_ms: Math.max(0, now - record.updatedAt),
  };
}

function checkAnswer({ healthCheck, checkOptions }: ClusterRecord): CheckAnswer | null {
  if (!healthCheck) return null;
  const plain = { url: healthCheck.url, interval_ms: healthCheck.intervalMs, timeout_ms: healthCheck.timeoutMs };
  if (!checkOptions) return plain;
  const { headers, ...shown } = writtenCheckOptions(checkOptions);
  return { ...plain, ...shown, ...(headers && { header_names: Object.keys(headers) }) };
}

/** Replaces the names of a check's headers with the headers, as a registration has them. Only for backups. */
export function withSecrets(answer: ClusterAnswer, { checkOptions }: ClusterRecord): ClusterAnswer {
  if (!answer.health_check || !checkOptions) return answer;
  const { url, interval_ms, timeout_ms } = answer.health_check;
  return { ...answer, health_check: { url, interval_ms, timeout_ms, ...writtenCheckOptions(checkOptions) } };
}

export function serviceAnswer(catalog: CatalogView, name: string, within: Namespaces): ServiceAnswer {
  const offers = offersOf(catalog, name, within);
  const { clusters, healthy, capacity, load } = serviceTotals(offers);
  const regions = [...new Set(offers.map(({ cluster }) => cluster.record.region))].sort();
  return { name, clusters, healthy, regions, capacity, load };
}

/** Returns a service's totals, broken down by region and by cluster. */
export function serviceDetail(catalog: CatalogView, name: string, within: Namespaces): ServiceDetail {
  const offers = offersOf(catalog, name, within);
  const summary = serviceAnswer(catalog, name, within);
  return {
    ...summary,
    by_region: summary.regions.map((region) => ({
      region,
      ...serviceTotals(offers.filter(({ cluster }) => cluster.record.region === region)),
    })),
    offered_by: offers.map(({ cluster, service }) => ({
      cluster_id: cluster.record.clusterId,
      hub_id: cluster.owner,
      region: cluster.record.region,
      namespace: cluster.record.namespace,
      state: cluster.record.state,
      healthy: isServing(cluster, service),
      version: service.version,
      tags: service.tags,
      weight: service.weight,
      capacity: service.capacity,
      load: service.load,
    })),
    catalog_version: catalog.version,
  };
}

export function registryStatus(
  catalog: CatalogView & { readonly clusterCount: number; readonly serviceCount: number },
  directory: Pick<HubDirectory, "childrenOf" | "removed">,
  within: Namespaces = null,
): RegistryStatus {
  const hubs = [...catalog.hubs()].sort((a, b) => (a.hubId < b.hubId ? -1 : 1));
  let healthy = 0;
  let draining = 0;
  for (const { record, vouched } of catalog.clusters()) {
    if (vouched && carries(record.state)) healthy += 1;
    if (record.state === "draining") draining += 1;
  }
  const summaries = regionAnswers(catalog.summaries());
  return {
    hubs: hubs.map((hub) => hubAnswer(hub, directory.childrenOf(hub.hubId))),
    clusters: { total: catalog.clusterCount, healthy, draining },
    services: catalog.serviceCount,
    summaries:
      within === null || within.includes("*") ? summaries : summaries.map((each) => ({ ...each, services: [] })),
    groups: hubs.flatMap((hub) => groupAnswer(hub, catalog) ?? []),
    removed_regions: directory.removed,
    catalog_version: catalog.version,
  };
}

/** Returns the group that `hub` is the parent of, or undefined for a local hub. */
function groupAnswer(hub: HubView, catalog: CatalogView): GroupAnswer | undefined {
  const group = downGroupOf(hub);
  if (group === null) return undefined;
  const { hubId: coordinator = null, term = 0, since = null } = catalog.coordinatorOf(hub.hubId) ?? {};
  return {
    group,
    parent: hub.hubId,
    coordinator,
    acting: coordinator !== null && coordinator !== hub.hubId,
    term: term === 0 ? null : term,
    since_at: since === null ? null : isoTime(since),
  };
}

/** Uses the newest summary per region, because a former coordinator may have published one too. */
function regionAnswers(summaries: Iterable<SummaryRecord>): RegionAnswer[] {
  const newest = new Map<RegionId, SummaryRecord>();
  for (const summary of summaries) {
    const other = newest.get(summary.region);
    if (!other || summary.updatedAt > other.updatedAt) newest.set(summary.region, summary);
  }
  const sorted = [...newest.values()].sort((a, b) => (a.region < b.region ? -1 : 1));
  return sorted.map(({ region, hubs, clusters, healthy, services, updatedAt }) => ({
    region,
    hubs,
    clusters,
    healthy,
    services: services.map(({ name, clusters, healthy, capacity, load }) => {
      // A summary encodes unlimited capacity as 0, which healthy clusters cannot otherwise have.
      return { name, clusters, healthy, capacity: healthy > 0 && capacity === 0 ? null : capacity, load };
    }),
    updated_at: isoTime(updatedAt),
  }));
}

function offersOf(catalog: CatalogView, name: string, within: Namespaces): Offer[] {
  const clusters = [...catalog.clustersOffering(name)].filter(({ record }) => covers(within, record.namespace));
  const offers = clusters.flatMap((cluster) =>
    cluster.record.services.filter((service) => service.name === name).map((service) => ({ cluster, service })),
  );
  return offers.sort((a, b) => (a.cluster.record.clusterId < b.cluster.record.clusterId ? -1 : 1));
}
