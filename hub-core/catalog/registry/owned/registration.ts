/** Converts a cluster's registration to the record that its hub publishes. */

import { revealFailure } from "../../../base/checks/window.ts";
import { type GivenLabels, withLabels } from "../../../base/cluster-labels.ts";
import type { RegistryConfig } from "../../../base/config/hub-config.ts";
import { nodeAddressOf } from "../../../base/network/endpoint-address.ts";
import { type Refusal, refused } from "../../../base/problem.ts";
import {
  type ClusterId,
  type Coordinates,
  DEFAULT_NAMESPACE,
  type DurationMs,
  type HubId,
  type Json,
  type Millis,
  type RegionId,
} from "../../../base/types.ts";
import { CLUSTER_DEFAULTS, type ClusterRecord, recordKeys } from "../../../base/wire/catalog.ts";
import type { CheckOptions } from "../../../base/wire/check-options.ts";
import type { Decisions } from "../../../base/wire/decisions.ts";
import { withDecisions } from "../conversion/records.ts";
import { hasSameProbes } from "../health/endpoint-probe.ts";
import { inheritedFaults } from "../health/failing-endpoints.ts";
import { rampEnd } from "../health/ramp-up.ts";
import { MAX_RECORD_BYTES } from "../limits.ts";
import type { Catalog } from "../merged/catalog.ts";
import { decisionsIn, lapsed, type Stamp } from "../model/merge.ts";
import { recordSize } from "../records/own-log.ts";
import { carries } from "./owned-cluster.ts";
import type { Uses } from "./parts.ts";

export interface ClusterRegistration extends GivenLabels {
  readonly clusterId: ClusterId;
  readonly region?: RegionId | undefined;
  readonly coordinates?: Coordinates | undefined;
  readonly endpoints: readonly { readonly url: string; readonly weight?: number | undefined }[];
  readonly services: readonly {
    readonly name: string;
    readonly version?: string | undefined;
    readonly tags?: readonly string[] | undefined;
    readonly weight?: number | undefined;
    /** Maximum concurrent requests; unlimited if absent. */
    readonly capacity?: number | undefined;
    /** The initial health. For a known service, only false counts, and only while its cluster is out of use. */
    readonly healthy?: boolean | undefined;
  }[];
  readonly healthCheck?:
    | { readonly url: string; readonly intervalMs?: number | undefined; readonly timeoutMs?: number | undefined }
    | undefined;
  readonly checkOptions?: CheckOptions | undefined;
  readonly ttlMs?: number | undefined;
  /** Overrides `registry.deregister_after`. With 0, the cluster is never removed automatically. */
  readonly deregisterAfterMs?: number | undefined;
  readonly metadata?: Json | undefined;
  readonly namespace?: string | undefined;
  /** Only the socket of an agent sets it. */
  readonly reportsReadiness?: boolean;
}

export const DEFAULT_WEIGHT = 1;

export interface RegistrationContext {
  readonly self: HubId;
  /** The cluster's location, from the registration or by default. */
  readonly region: RegionId;
  readonly coordinates: Coordinates;
  readonly incarnation: number;
  /** The current record if this hub already owns the cluster. Its state and load are kept. */
  readonly known: ClusterRecord | undefined;
  /** The previous record from any owner. Its failures and its demand survive a new registration. */
  readonly former: ClusterRecord | undefined;
  readonly registration: Stamp;
  readonly decisions: Decisions;
  readonly config: RegistryConfig;
  readonly now: Millis;
}

/** Returns the decisions that apply to the next registration. It ends those that a removal has kept for too long. */
export function inheritedDecisions({ claims }: Catalog, id: ClusterId, namespace: string, now: Millis): Decisions {
  const entry = claims.entry(id);
  const decisions = decisionsIn(entry, namespace);
  const last = entry.get(namespace)?.claim;
  if (!last || last.kind === "owned" || now < last.keptUntil) return decisions;
  // A decision after the removal may have replaced one about a registration that this hub has not seen.
  return lapsed(decisions, last.kind === "removed" ? Math.max(last.registration, last.keptUntil) : undefined);
}

/** Fills in defaults so that the timeout never exceeds the interval. */
function checkTimes(
  { intervalMs, timeoutMs }: NonNullable<ClusterRegistration["healthCheck"]>,
  { healthCheckIntervalMs, healthCheckTimeoutMs }: RegistryConfig,
): { readonly intervalMs: DurationMs; readonly timeoutMs: DurationMs } {
  const interval = intervalMs ?? Math.max(healthCheckIntervalMs, timeoutMs ?? 0);
  return { intervalMs: interval, timeoutMs: timeoutMs ?? Math.min(healthCheckTimeoutMs, interval) };
}

/** Builds the record. A new cluster starts as passing, because registering shows that it is alive. */
export function recordOf(cluster: ClusterRegistration, context: RegistrationContext): ClusterRecord {
  const { known, former, now, config } = context;
  const isInUse = known !== undefined && carries(known.state);
  const urls = cluster.endpoints.map(({ url }) => url);
  const defined: ClusterRecord = {
    ...CLUSTER_DEFAULTS,
    stateSince: now,
    ...(known && measuredIn(known)),
    clusterId: cluster.clusterId,
    incarnation: context.incarnation,
    homeHub: known?.homeHub ?? context.self,
    region: context.region,
    coordinates: context.coordinates,
    endpoints: cluster.endpoints.map(({ url, weight }) => ({ url, weight: weight ?? DEFAULT_WEIGHT })),
    services: cluster.services.map((service) => {
      const before = known?.services.find(({ name }) => name === service.name);
      const { healthy: wasHealthy = true, demand = 0 } =
        former?.services.find(({ name }) => name === service.name) ?? {};
      return {
        name: service.name,
        version: service.version ?? null,
        tags: service.tags ?? [],
        weight: service.weight ?? DEFAULT_WEIGHT,
        capacity: service.capacity ?? null,
        load: before?.load ?? 0,
        healthy: wasHealthy && (service.healthy !== false || (isInUse && before !== undefined)),
        demand,
      };
    }),
    healthCheck: cluster.healthCheck
      ? {
          url: cluster.healthCheck.url,
          ...checkTimes(cluster.healthCheck, config),
        }
      : null,
    ttlMs: cluster.ttlMs ?? null,
    namespace: cluster.namespace ?? DEFAULT_NAMESPACE,
    metadata: cluster.metadata ?? null,
    updatedAt: now,
    registeredAt: context.registration,
    usedSince: Math.floor(now),
    deregisterAfterMs: cluster.deregisterAfterMs ?? null,
    checkOptions: cluster.checkOptions ?? null,
    reportsReadiness: cluster.reportsReadiness ?? former?.reportsReadiness ?? null,
    agent: cluster.reportsReadiness === undefined ? "none" : "known",
    failingEndpoints: former ? inheritedFaults(former, urls, cluster.ttlMs !== undefined) : [],
  };
  const record = withDecisions(withLabels(defined, cluster), context.decisions);
  if (known || !former) return record;
  return { ...record, ...stateAfter(revealFailure(former), record, config.rampUpMs) };
}

/** Continues a failure or a ramp-up from another hub. A cluster that was out of use there ramps up. */
function stateAfter(former: ClusterRecord, record: ClusterRecord, rampUpMs: DurationMs): Partial<ClusterRecord> {
  const { state, reason, checkFailure, stateSince, rampUntil } = former;
  if (stillFails(former, record))
    return { state, reason, cause: record.healthCheck ? "check" : "probe", checkFailure, stateSince, rampUntil };
  if (!carries(state)) return { rampUntil: rampEnd(former, record.stateSince, rampUpMs) };
  return (rampUntil ?? 0) > record.stateSince ? { stateSince, rampUntil } : {};
}

function measuredIn(known: ClusterRecord): Partial<ClusterRecord> {
  const { state, reason, cause, checkFailure, stateSince, rampUntil, load, inFlight, checkRttMs } = known;
  const { healthInWindow } = known.extension;
  const hidden = healthInWindow && { extension: { ...CLUSTER_DEFAULTS.extension, healthInWindow } };
  return { state, reason, cause, checkFailure, stateSince, rampUntil, load, inFlight, checkRttMs, ...hidden };
}

/** True if another hub found the cluster down at an address that the new registration still has. */
function stillFails(former: ClusterRecord, record: ClusterRecord): boolean {
  if (!former.checkFailure || former.healthCheck?.url !== record.healthCheck?.url) return false;
  return former.healthCheck !== null || hasSameProbes(former, record);
}

/** Validates a registration against the federation's hubs and regions, which the request schema cannot do. */
export function validateRegistration(cluster: ClusterRegistration, around: Uses): Refusal | null {
  const { clusterId, region, coordinates, endpoints } = cluster;
  const { self, config, catalog } = around;
  const isHub = clusterId === self.hubId || config.seeds.some(({ hubId }) => hubId === clusterId);
  if (isHub || catalog.hub(clusterId)) {
    return refused(409, "id_taken", `${clusterId} is already the id of a hub. Choose another cluster_id.`);
  }
  if (region === undefined) return null;
  // The region of a cluster behind a node appears only when that node joins.
  if (coordinates && endpoints.some(({ url }) => nodeAddressOf(url) !== null)) return null;
  // A hub that has just started knows other regions only from the federation file.
  const configured = [self, ...config.seeds, ...config.above].map((hub) => hub.region);
  const regions = new Set([...configured, ...catalog.regions()]);
  if (regions.has(region)) return null;
  const known = [...regions].sort();
  const detail = `No hub of the federation is in a region named ${region}. Known: ${known.join(", ")}. Omit the region to use that of the nearest hub.`;
  return refused(422, "region_unknown", detail, { regions: known });
}

export function checkSize(record: ClusterRecord): Refusal | null {
  const size = recordSize(recordKeys.cluster(record.clusterId), record);
  if (size instanceof RangeError)
    return refused(422, "record_invalid", `The registration cannot be stored: ${size.message}.`);
  if (size <= MAX_RECORD_BYTES) return null;
  const detail = `The registration takes ${size} bytes as stored; at most ${MAX_RECORD_BYTES} fit. Shorten its metadata or lists.`;
  return refused(413, "record_too_large", detail, { limits: { max_record_bytes: MAX_RECORD_BYTES, used: size } });
}
