/** The cluster file, which tells an agent which services to register and at which edges. */
import { z } from "zod";
import type { Parsed } from "../../base/config/config-error.ts";
import { agentCheckSchema, checkOf } from "../../base/config/keys/check.ts";
import { clusterContradictions } from "../../base/config/keys/cluster.ts";
import { checkContradictions, type HealthCheck, healthCheckOf } from "../../base/config/keys/health-check.ts";
import { findPlace, type Place } from "../../base/config/places.ts";
import { type Contradiction, readFile } from "../../base/config/read-file.ts";
import type { Path } from "../../base/config/schema-walk.ts";
import { inMs, seconds } from "../../base/config/units.ts";
import type { Environment } from "../../base/config/variables.ts";
import { httpUrlSchema, idSchema, offerFields } from "../../base/input/schemas.ts";
import { asFreeText, asName, asSecret } from "../../base/input/text-fields.ts";
import { isHttp, tunnelUrl } from "../../base/network/endpoint-address.ts";
import type { DurationMs } from "../../base/types.ts";
import { clusterRegistration, type Registration } from "../declaration/registrations.ts";
import { clusterOf, clusterSchemaWith, type WrittenCluster } from "./cluster-description.ts";

const service = z.strictObject({
  name: idSchema.describe("The name that clients ask for."),
  version: offerFields.version.describe("The version of the service."),
  tags: offerFields.tags.describe(
    "Labels by which clients can select clusters. Each has up to 128 printable ASCII characters. [Routes](../guides/ROUTING.md#parameters-and-answers) select a tag that contains a comma with the parameter `tag`.",
  ),
  weight: offerFields.weight.describe("The relative share of clients among equally good clusters."),
  capacity: offerFields.capacity.describe("The number of concurrent requests that the service can handle."),
  health: agentCheckSchema
    .optional()
    .describe(
      "The [check](SITES-FILE.md#checks) that the agent runs. Without it, an HTTP endpoint fails while it refuses connections, provided that it has accepted one from this agent.",
    ),
  load: httpUrlSchema
    .optional()
    .describe(
      "The URL at which the service [reports its load](../guides/AGENT.md#reporting-load). The default is the `health` URL.",
    ),
  // The shell fills in a command's variables, some of which exist only when it runs.
  promote: asFreeText(z.string(), "command", { variables: "none" })
    .regex(/\S/, "a command")
    .optional()
    .describe(
      "A shell command that the agent runs before the cluster [becomes the active one](../guides/SINGLE-ACTIVE.md#promote-the-database).",
    ),
});

/** These keys mean more in an agent's file than in a sites file. The others keep their descriptions. */
const ownCluster = clusterSchemaWith({
  region: "The cluster's region. The default is the region of the nearest hub.",
  endpoints: "The URLs at which clients and the proxy reach the cluster. An entry `{ url, weight }` sets its share.",
  tunnel: "Makes the agent carry the cluster's traffic, so that the endpoints can be private.",
  check:
    "The [check](SITES-FILE.md#checks) that hubs run from outside. With `tunnel`, the agent runs it for each service without `health`.",
  priority: "The cluster gets clients only when all clusters with a lower number are full or down.",
  version: "The `version` of each service that has none of its own.",
  tags: "The `tags` of each service that has none of its own.",
  weight: "The `weight` of each service that has none of its own.",
  capacity: "The `capacity` of each service that has none of its own.",
  ttl: "The cluster becomes `critical` after this long without a heartbeat. If `check` is set, there is no limit by default.",
  deregister_after:
    "The cluster is removed after this much [downtime](../operation/BACKUPS.md#clusters-that-are-down), at least 10 s. 0 means never. The default is `registry.deregister_after`.",
  namespace: "The cluster's [namespace](../operation/SECURITY.md#namespaces).",
});

export const clusterFileSchema = z.strictObject({
  cluster: ownCluster,
  services: z.array(service).min(1).max(64),
  edges: z.array(httpUrlSchema).min(1).max(16).optional().describe("The URLs of the edges, in order of preference."),
  token: asSecret(z.string(), "token").min(1).optional().describe("A token with the role `agent` for this cluster."),
  token_file: asName(z.string())
    .min(1)
    .optional()
    .describe("A file that contains the token. The agent reads it at each connection."),
  agent: z
    .strictObject({
      interval: seconds(0.2, 300).optional().describe("The time between the agent's health checks."),
      drain_timeout: seconds(1, 3_600)
        .optional()
        .describe(
          "The longest wait for open requests when the agent stops. `proxy.edge_freshness` [extends it](../operation/DRAINS.md#edges-that-learn-of-a-drain-later).",
        ),
    })
    .optional(),
});
type Input = z.infer<typeof clusterFileSchema>;

export interface OfferedService {
  readonly name: string;
  readonly capacity: number | null;
  /** The check that the agent runs. If null, the service is healthy until its endpoints stop listening. */
  readonly check: HealthCheck | null;
  /** URL from which the agent reads the service's load. Defaults to the health URL. */
  readonly load: string | null;
  /** Runs before the cluster becomes the active one of a `single_active` service. It never leaves this machine. */
  readonly promote?: string | undefined;
}

export interface ClusterFile {
  readonly clusterId: string;
  /** The body of `POST /api/clusters`. */
  readonly registration: Registration;
  /** The private endpoints, if the agent carries the traffic. The registration then has only their positions. */
  readonly tunnel: readonly string[] | null;
  /** The place that `cluster.place` resolved to, or null if it is not set. */
  readonly place: Place | null;
  readonly services: readonly OfferedService[];
  /** Edge URLs in order of preference; empty if the file lists none. */
  readonly edges: readonly string[];
  readonly token: string | null;
  readonly tokenFile: string | null;
  /** Interval at which the agent polls the services. */
  readonly intervalMs: DurationMs;
  readonly drainTimeoutMs: DurationMs;
  readonly ttlMs: DurationMs | null;
}

const INTERVAL_S = 2;
/** A request may begin in the first seconds of a drain, and then take the two minutes of a service's default `timeout`. */
const DRAIN_TIMEOUT_S = 125;
/** Default TTL for a cluster without a hub-side check, whose failure only missing heartbeats can reveal. */
const TTL_UNCHECKED_S = 15;

export function parseClusterFile(text: string, env: Environment): Parsed<ClusterFile> {
  const read = readFile(text, env, "cluster", clusterFileSchema, [], clusterFileContradictions);
  if (read.ok) return { ok: true, value: resolve(read.value) };
  const ofApi = read.errors.find(({ path }) => path === "cluster_id");
  if (!ofApi) return read;
  const { nearest: _nearest, ...error } = ofApi;
  const message =
    "this is the body of POST /api/clusters, expected a cluster file, which mpreg register accepts too: begin with cluster: { id, place, endpoints }";
  return { ok: false, errors: [{ ...error, message }] };
}

/** The body of `POST /api/clusters`. */
export function registrationIn(cluster: WrittenCluster, services: Input["services"]): Registration {
  const { ttl, deregister_after: deregisterAfter, namespace } = cluster;
  const offers = services.map(({ health: _health, load: _load, promote: _promote, ...offer }) => offer);
  return {
    ...clusterRegistration(clusterOf(cluster), offers),
    ttl_ms: ttl === undefined ? undefined : inMs(ttl),
    deregister_after_ms: deregisterAfter === undefined ? undefined : inMs(deregisterAfter),
    namespace,
  };
}

function resolve({ cluster, services, edges = [], token, token_file, agent = {} }: Input): ClusterFile {
  const { id, place, tunnel = false } = cluster;
  // Hubs cannot reach a tunnelled cluster, so the agent runs its check.
  const [check, ownCheck] = tunnel ? [undefined, cluster.check] : [cluster.check, undefined];
  const ttl = cluster.ttl ?? (check === undefined ? TTL_UNCHECKED_S : undefined);
  const registration = registrationIn({ ...cluster, check, ttl }, services);
  const urls = registration.endpoints.map(({ url }) => url);
  return {
    clusterId: id,
    registration: tunnel ? tunnelled(registration) : registration,
    tunnel: tunnel ? urls : null,
    place: place === undefined ? null : (findPlace(place) ?? null),
    services: services.map(({ name, capacity = cluster.capacity ?? null, health = ownCheck, load, promote }) => {
      const check = health === undefined ? null : healthCheckOf(checkOf(health), urls);
      return { name, capacity, check, load: load ?? check?.url ?? null, promote };
    }),
    edges,
    token: token ?? null,
    tokenFile: token_file ?? null,
    intervalMs: (agent.interval ?? INTERVAL_S) * 1_000,
    drainTimeoutMs: (agent.drain_timeout ?? DRAIN_TIMEOUT_S) * 1_000,
    ttlMs: registration.ttl_ms ?? null,
  };
}

/** Replaces the private addresses. */
export function tunnelled(registration: Registration): Registration {
  return { ...registration, endpoints: registration.endpoints.map((each, i) => ({ ...each, url: tunnelUrl(i) })) };
}

function tunnelContradictions({ cluster, services }: Pick<Input, "cluster" | "services">, at: Path): Contradiction[] {
  const expected = "http:// or https://, a host and a port";
  const found = clusterOf(cluster).endpoints.flatMap(({ url }, index): Contradiction[] => {
    if (isHttp(url) && new URL(url).href === `${new URL(url).origin}/`) return [];
    const message = `a tunnel carries HTTP to a whole server: write only ${expected}, as in http://127.0.0.1:3000`;
    return [{ path: [...at, "endpoints", index], expected, message }];
  });
  if (cluster.check !== undefined && services.every(({ health }) => health !== undefined)) {
    const message = "with a tunnel, check is the default for services without health, and all have one: remove check";
    found.push({ path: [...at, "check"], expected: "check or health", message });
  }
  return found;
}

/** `at` is the path of the cluster's description. */
export function clusterFileContradictions(
  { cluster, services, token, token_file }: Input,
  at: Path = ["cluster"],
): Contradiction[] {
  const found = clusterContradictions(cluster, at);
  const { check, endpoints } = clusterOf(cluster);
  if (check) found.push(...checkContradictions(check, [...at, "check"], [endpoints]));
  if (cluster.tunnel) found.push(...tunnelContradictions({ cluster, services }, at));
  if (token !== undefined && token_file !== undefined) {
    const message = "token and token_file both name the token: keep one";
    found.push({ path: ["token_file"], expected: "token or token_file", message });
  }
  for (const [index, { name, health }] of services.entries()) {
    if (health) found.push(...checkContradictions(checkOf(health), ["services", index, "health"], [endpoints]));
    if (services.findIndex((each) => each.name === name) === index) continue;
    const message = `service ${name} is offered twice`;
    found.push({ path: ["services", index, "name"], expected: "a unique name", message });
  }
  return found;
}
