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
import { clusterOf, clusterSchema, type WrittenCluster } from "./cluster-description.ts";

const service = z.strictObject({
  name: idSchema,
  ...offerFields,
  health: agentCheckSchema.optional().describe("The health check that the agent runs"),
  load: httpUrlSchema.optional().describe("URL that returns {in_flight} or {load}. Defaults to the health URL"),
  // The shell fills in a command's variables, some of which exist only when it runs.
  promote: asFreeText(z.string(), "command", { variables: "none" })
    .regex(/\S/, "a command")
    .optional()
    .describe("A line of shell that runs before this cluster becomes the active one"),
});

export const clusterFileSchema = z.strictObject({
  cluster: clusterSchema,
  services: z.array(service).min(1).max(64),
  edges: z.array(httpUrlSchema).min(1).max(16).optional().describe("Edge URLs in order of preference"),
  token: asSecret(z.string(), "token").min(1).optional(),
  token_file: asName(z.string()).min(1).optional().describe("File with the token, read again for each connection"),
  agent: z
    .strictObject({ interval: seconds(0.2, 300).optional(), drain_timeout: seconds(1, 3_600).optional() })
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
const DRAIN_TIMEOUT_S = 25;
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
