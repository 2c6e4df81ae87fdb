/** The clusters of all parts of the benchmark. */
import type { Profile } from "../../../hub-core/base/config/profiles.ts";
import { hash32 } from "../../../hub-core/base/random.ts";
import type { ClusterId, Coordinates, HubId, Millis, RegionId } from "../../../hub-core/base/types.ts";
import { CLUSTER_DEFAULTS, type ClusterRecord } from "../../../hub-core/base/wire/catalog.ts";
import { NO_DECISIONS } from "../../../hub-core/base/wire/decisions.ts";
import type { ClusterRegistration } from "../../../hub-core/catalog/registry/owned/registration.ts";

export interface Size {
  readonly regions: number;
  /** Local hubs in each region. */
  readonly locals: number;
  /** Clusters at each local hub. */
  readonly each: number;
  /** Clusters at each local hub of the other regions, if that differs. */
  readonly abroad?: number;
  /** Only the part `workerd` uses these three. `snapshot` is a file for its heap. */
  readonly shape?: keyof typeof SHAPES;
  readonly profile?: Profile;
  readonly snapshot?: string | undefined;
}

export const HEARTBEAT_MS = 5_000;
export const SERVICES = 50;
const CHECK_TIMES = { intervalMs: 3_600_000, timeoutMs: 30_000 };
const TEAMS = ["checkout", "payments", "search", "identity", "inventory", "shipping", "pricing", "reviews"];
const ZONES = ["eu-west-1a", "eu-west-1b", "us-east-1a", "us-east-1c", "ap-south-1a", "sa-east-1b", "us-west-2a"];

/** Returns hexadecimal digits that differ for each number and purpose. */
function hex(number: number, purpose: string, digits: number): string {
  const word = (_: unknown, salt: number): string => hash32(`${purpose}${number}`, salt).toString(16).padStart(8, "0");
  return Array.from({ length: Math.ceil(digits / 8) }, word)
    .join("")
    .slice(0, digits);
}

export function idOf(number: number): ClusterId {
  return `${TEAMS[number % TEAMS.length]}-production-${ZONES[number % ZONES.length]}-${hex(number, "id", 10)}-${number}`;
}

export function serviceOf(number: number): string {
  return `service-${number % SERVICES}`;
}

/**
 * An ordinary cluster, whose record takes about 1,400 bytes. Hubs dial only its check, which is at the origin `checkedAt`.
 * The endpoints have the form of a cloud's host names, but are below `localhost` (RFC 6761 §6.3).
 */
export function clusterOf(
  number: number,
  coordinates: Coordinates,
  checkedAt = "http://127.0.0.1:9",
): ClusterRegistration {
  const clusterId = idOf(number);
  const team = TEAMS[number % TEAMS.length] ?? "";
  const zone = ZONES[number % ZONES.length] ?? "";
  // The clusters of one deployment run the same build.
  const build = Math.floor(number / 10);
  return {
    clusterId,
    coordinates,
    endpoints: ["a", "b", "c", "d"].map((name) => ({
      url: `https://internal-${team}-${hex(number, name, 20)}.${zone}.elb.cloud.localhost:8443`,
    })),
    services: [0, 7, 19, 31].map((offset) => ({
      name: serviceOf(number + offset),
      version: `${1 + (offset % 3)}.${build % 40}.${number % 7}`,
      tags: ["production", `zone=${zone}`, number % 2 === 0 ? "blue" : "green", `build=${hex(build, `${offset}`, 7)}`],
      capacity: offset === 0 ? 500 : 100,
    })),
    healthCheck: { url: `${checkedAt}/health/${clusterId}`, ...CHECK_TIMES },
    metadata: {
      team,
      contact: `${team}-oncall@example.com`,
      instance_id: `i-${hex(number, "instance", 17)}`,
      instance_type: "m7g.2xlarge",
      cost_centre: `engineering-${number % 90}`,
      image: `images.example.com/${team}/server@sha256:${hex(build, "image", 64)}`,
      commit: hex(build, "commit", 40),
      kubernetes: { namespace: team, pod: `${team}-${hex(number, "pod", 15)}`, uid: hex(number, "uid", 32) },
      deployed_at: new Date(1_790_000_000_000 + 61_000 * number).toISOString(),
    },
  };
}

/** Records of other shapes, for which the estimates of memory must hold too. */
export const SHAPES = {
  ordinary: (cluster) => cluster,
  small: ({ clusterId, coordinates, services }) => ({
    ...{ clusterId, coordinates, endpoints: [{ url: "http://127.0.0.1:9" }] },
    services: services.slice(0, 1).map(({ name }) => ({ name })),
  }),
  metadata: (cluster) => ({
    ...cluster,
    metadata: Object.fromEntries(Array.from({ length: 150 }, (_, i) => [`label-${i}`, hex(i, cluster.clusterId, 24)])),
  }),
  endpoints: (cluster) => ({
    ...cluster,
    endpoints: cluster.endpoints.flatMap(({ url }) => Array.from({ length: 8 }, (_, i) => ({ url: `${url}/${i}` }))),
  }),
} satisfies Record<string, (cluster: ClusterRegistration) => ClusterRegistration>;

/** The body of `POST /api/clusters`. */
export function bodyOf({
  clusterId,
  coordinates,
  endpoints,
  services,
  healthCheck: check,
  metadata,
}: ClusterRegistration): object {
  const health_check = check && { url: check.url, interval_ms: check.intervalMs, timeout_ms: check.timeoutMs };
  return { cluster_id: clusterId, coordinates, endpoints, services, health_check, metadata };
}

/** The record of a running cluster, as its owner publishes it. */
export function publishedBy(
  homeHub: HubId,
  region: RegionId,
  cluster: ClusterRegistration,
  now: Millis,
): ClusterRecord {
  const {
    clusterId,
    coordinates = { latitude: 0, longitude: 0 },
    healthCheck,
    metadata = null,
    ttlMs = null,
  } = cluster;
  return {
    ...CLUSTER_DEFAULTS,
    ...{ clusterId, coordinates, metadata, homeHub, region, ttlMs, load: 0.3, decisions: NO_DECISIONS },
    ...{ stateSince: now, directedAt: now, registeredAt: now, heldSince: now, updatedAt: now },
    healthCheck: healthCheck ? { url: healthCheck.url, ...CHECK_TIMES } : null,
    endpoints: cluster.endpoints.map(({ url }) => ({ url, weight: 1 })),
    services: cluster.services.map(({ name, version = null, tags = [], capacity = null }) => ({
      ...{ name, version, tags, weight: 1, capacity, load: 0.3, healthy: true, demand: 0 },
    })),
  };
}
