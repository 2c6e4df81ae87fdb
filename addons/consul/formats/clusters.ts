/**
 * Maps Consul's services to clusters and back. Each service instance is a cluster of its own, because all services of a
 * cluster share its endpoints. The fields that a cluster lacks are stored in its `metadata.consul`.
 */

import { z } from "zod";
import { endpointUrlSchema, idSchema, tagSchema, versionSchema } from "../../../hub-core/base/input/schemas.ts";
import { jsonBytes } from "../../../hub-core/base/json/json-value.ts";
import { addressOf, isDirect, urlOf } from "../../../hub-core/base/network/endpoint-address.ts";
import { hash32 } from "../../../hub-core/base/random.ts";
import { type ClusterId, DEFAULT_NAMESPACE, type Json } from "../../../hub-core/base/types.ts";
import { METADATA_BYTES } from "../../../hub-core/base/wire/catalog.ts";
import type { ClusterAnswer } from "../../../hub-core/catalog/registry/requests/answers.ts";
import { ConsulError } from "./http.ts";
import {
  type Check,
  type ConsulNode,
  NODE_MAINTENANCE,
  nodeMaintenance,
  PLAIN_GET,
  type Service,
  STATUSES,
} from "./service.ts";

/** The fields of `GET /api/clusters/{id}` that Consul's API shows. */
export type Cluster = Pick<ClusterAnswer, Place | Health | "services" | "metadata"> &
  Partial<Pick<ClusterAnswer, "cause" | "check_failing">>;
type Place = "cluster_id" | "region" | "coordinates" | "endpoints";
type Health = "failing_endpoints" | "health_check" | "ttl_ms" | "state" | "reason" | "state_since_at" | "vouched";

export interface Instance {
  readonly cluster: Cluster;
  readonly node: ConsulNode;
  readonly nodeChecks: readonly Check[];
  readonly service: Service;
}

/** The bodies of `POST /api/clusters` and of the heartbeat that follows it. */
export interface Publication {
  readonly registration: { readonly cluster_id: ClusterId; readonly [field: string]: unknown };
  readonly heartbeat: object;
}

export interface Origin {
  readonly node: ConsulNode;
  readonly namespace: string;
  /**
   * The component that runs the service's health checks. It is a hub if the service was registered without an agent.
   */
  readonly checkedBy: "agent" | "hub";
}

const MAX_TAGS = 32;
export const NODE_ALIVE: Check = {
  id: "serfHealth",
  name: "Serf Health Status",
  type: "",
  status: "passing",
  notes: "",
  output: "Agent alive and reachable",
};

/** Any operator can write metadata, so it is validated before use. */
const storedSchema = z.lazy(() => {
  const text = z.string();
  return z.object({
    node: z.object({ name: text, address: text }),
    checked_by: z.enum(["agent", "hub"]),
    id: text,
    tags: z.array(text),
    address: text,
    port: z.int().min(0).max(65_535),
    meta: z.record(text, text),
    weights: z.object({ Passing: z.int(), Warning: z.int() }),
    taggedAddresses: z.record(text, z.object({ Address: text, Port: z.int() })).optional(),
    enableTagOverride: z.boolean().optional(),
    checks: z.array(
      z.object({
        id: text,
        name: text,
        type: text,
        status: z.enum(STATUSES),
        notes: text,
        output: text,
        deregisterAfterMs: z.int().optional(),
      }),
    ),
  });
});

export function clusterIdOf({ node, namespace }: Origin, serviceId: string): ClusterId {
  const id = serviceId + idSuffixOf(node, namespace);
  if (idSchema.safeParse(id).success) return id;
  const readable = id.replace(/[^\w.@-]/g, "-").slice(-100);
  return `${hash32(id).toString(36)}${hash32(id, 1).toString(36)}-${readable}`;
}

/** The end that the cluster ids of a node's services have in common. */
export function idSuffixOf({ name }: Origin["node"], namespace: string): string {
  return `@${name}${namespace === DEFAULT_NAMESPACE ? "" : `:${namespace}`}`;
}

export function publicationOf(service: Service, origin: Origin): Publication {
  const { name, meta, checks } = service;
  const reported = checks.filter(({ probe }) => origin.checkedBy === "agent" || probe === undefined);
  const healthy = reported.every(({ status }) => status !== "critical");
  const offered = {
    name,
    // Drop the tags that MPREG does not allow. Consul's clients still see them, because the metadata has all tags.
    tags: service.tags.filter((tag) => tagSchema.safeParse(tag).success).slice(0, MAX_TAGS),
    version: versionSchema.safeParse(meta.version).data,
    weight: service.weights[reported.some(({ status }) => status === "warning") ? "Warning" : "Passing"],
    healthy,
  };
  const registration = {
    cluster_id: clusterIdOf(origin, service.id),
    region: origin.node.datacenter,
    namespace: origin.namespace,
    endpoints: [{ url: endpointOf(service, origin.node) }],
    services: [offered],
    metadata: metadataOf(service, origin),
  };
  return { registration, heartbeat: { services: { [name]: { healthy } } } };
}

function endpointOf({ address, port, meta }: Service, node: ConsulNode): string {
  // Spring Cloud marks HTTPS services with `secure`.
  const named = /^(https?|tcp|tls|grpcs?)$/i.test(meta.scheme ?? "") ? meta.scheme : undefined;
  const scheme = named?.toLowerCase() ?? (meta.secure === "true" ? "https" : "http");
  const host = (address || node.address).replace(/^\[|\]$/g, "");
  const url = urlOf({ scheme, host, port: port || (scheme === "https" ? 443 : 80) });
  if (!/[/?\\]|^(0\.0\.0\.0|::)$/.test(host) && endpointUrlSchema.safeParse(url).success) return url;
  throw new ConsulError(400, "Invalid service address: expected a host name or an IP address that clients can reach");
}

function metadataOf({ name: _, checks, ...service }: Service, { node, checkedBy }: Origin): Json {
  // If the metadata is too large, try again without the checks' output, so that their status is still published.
  for (const hasOutput of [true, false]) {
    const stored = checks.map(({ id, name, type, status, notes, output, deregisterAfterMs }) => {
      // An edge has no other place to keep this until the check's next update.
      const kept = checkedBy === "hub" && deregisterAfterMs ? { deregisterAfterMs } : {};
      return { id, name, type, status, notes, output: hasOutput ? output : "", ...kept };
    });
    const consul = { ...service, node: { name: node.name, address: node.address }, checked_by: checkedBy };
    const metadata = { consul: { ...consul, checks: stored } } as Json;
    // Reserve a byte per check, so that the metadata still fits when a status changes to the longer word "critical".
    const reserve = checks.filter(({ status }) => status !== "critical").length;
    if (jsonBytes(metadata) + reserve <= METADATA_BYTES) return metadata;
  }
  throw new ConsulError(
    413,
    `The tags, meta and checks of a service may have ${METADATA_BYTES} bytes of JSON together`,
  );
}

export function instancesOf(cluster: Cluster): Instance[] {
  const consul = (cluster.metadata as { readonly consul?: unknown } | null | undefined)?.consul;
  const stored = consul === undefined ? undefined : storedSchema.safeParse(consul).data;
  const [offered] = cluster.services;
  if (stored === undefined || offered === undefined) return nativeInstances(cluster);
  const { node, checked_by, ...service } = stored;
  // A node is not stored, so each of its services carries its maintenance.
  const maintenance = service.checks.find(({ id }) => id === NODE_MAINTENANCE);
  const own = service.checks.filter((check) => check !== maintenance);
  const checks = checked_by === "hub" ? own.map((check) => runByHub(check, cluster)) : own;
  const fault = hubFault(cluster);
  const isShownByCheck = checked_by === "hub" && checks.some(({ output }) => output === fault?.output);
  return [
    {
      cluster,
      node: { ...node, datacenter: cluster.region },
      nodeChecks: nodeChecksOf(cluster, isShownByCheck ? null : fault, maintenance),
      service: { ...service, name: offered.name, checks },
    },
  ];
}

/**
 * Presents a cluster that was registered through MPREG's own API as a Consul node, with one instance per service and
 * endpoint.
 */
function nativeInstances(cluster: Cluster): Instance[] {
  // A client of Consul connects to the address itself.
  if (!cluster.endpoints.some(({ url }) => isDirect(url))) return [];
  const endpoints = cluster.endpoints.map(({ url, weight }) => ({ ...addressOf(url), url, weight }));
  const node = { name: cluster.cluster_id, address: endpoints[0]?.host ?? "", datacenter: cluster.region };
  const nodeChecks = nodeChecksOf(cluster, hubFault(cluster));
  return cluster.services.flatMap(({ name, version, tags, weight, healthy }) =>
    endpoints.map(({ scheme, host, port, url, weight: share }, i): Instance => {
      const fault = cluster.failing_endpoints?.find(
        (each) => each.url === url && (each.services?.includes(name) ?? true),
      );
      const id = i === 0 ? name : `${name}/${i + 1}`;
      const check: Check = {
        id: `service:${id}`,
        name: `Service '${name}' check`,
        type: "ttl",
        status: healthy && !fault ? "passing" : "critical",
        notes: "",
        output: fault?.reason ?? "",
      };
      const meta = { scheme, ...(version !== null && { version }) };
      const weights = { Passing: Math.min(65_535, weight * share), Warning: 1 };
      return {
        cluster,
        node,
        nodeChecks,
        service: { id, name, tags, address: host, port, meta, weights, checks: [check] },
      };
    }),
  );
}

type Fault = Pick<Check, "status" | "output">;

/** A problem that the hub has found itself, as opposed to one that a heartbeat has reported for a service. */
function hubFault({ state, reason, cause }: Cluster): Fault | null {
  const isBad = state === "warning" || state === "critical";
  return isBad && cause !== "service" ? { status: state, output: reason } : null;
}

function runByHub(check: Check, cluster: Cluster): Check {
  const fault = hubFault(cluster);
  const isOfProbe = cluster.cause === "check" || (cluster.health_check !== null && cluster.check_failing);
  if (check.type === "ttl" && cluster.ttl_ms) return { ...check, ttlMs: cluster.ttl_ms, ...(!isOfProbe && fault) };
  if (check.type !== "http" || cluster.health_check === null) return check;
  const { url, interval_ms: intervalMs, timeout_ms: timeoutMs } = cluster.health_check;
  const probe = { ...PLAIN_GET, url, intervalMs, timeoutMs };
  return { ...check, probe, status: "passing", output: "", ...(isOfProbe && fault) };
}

function nodeChecksOf({ state, reason, vouched }: Cluster, fault: Fault | null, maintenance?: Check): Check[] {
  const unconfirmed = { status: "warning", output: "Its hub has failed, and no other hub has checked it yet" } as const;
  const alive = { ...NODE_ALIVE, ...(!vouched && unconfirmed), ...fault };
  if (state === "draining" || state === "maintenance") return [nodeMaintenance(reason), alive];
  return maintenance ? [maintenance, alive] : [alive];
}
