/** Writes Consul's services to the catalog, for agents and for clients that register directly at an edge. */
import { z } from "zod";
import { isLoopback } from "../../../../hub-core/base/config/index.ts";
import { idSchema } from "../../../../hub-core/base/input/schemas.ts";
import { type Backoff, delayOf } from "../../../../hub-core/base/time/backoff.ts";
import type { ClusterId, DurationMs } from "../../../../hub-core/base/types.ts";
import { sleep } from "../../../../lib/waits.ts";
import {
  getCluster,
  registerCluster,
  removeCluster,
  sendHeartbeat,
} from "../../../../workers/edge/handlers/catalog/clusters/index.ts";
import {
  addHolds,
  type ConsulAnswer,
  ConsulError,
  clusterIdOf,
  type Endpoints,
  instancesOf,
  type NodeCommand,
  notSupported,
  type Origin,
  type Probe,
  type Publication,
  parseBody,
  publicationOf,
  type Service,
  SHORTEST_DEREGISTER_MS,
} from "../../formats/index.ts";
import type { ConsulCall, Handler } from "../call.ts";
import { ignoring } from "../native-error.ts";
import { findHolds } from "./holds.ts";
import { listInstances } from "./instances.ts";
import { mirrorFor } from "./mirrored.ts";

const VISIBILITY_BACKOFF: Backoff = { firstMs: 10, longestMs: 600 };
const VISIBILITY_READS = 7;
const WITHDRAWAL_ATTEMPTS = 7;
const LONGEST_CHECK_MS: DurationMs = 60_000;
const USE_AN_AGENT = "Register this service at an agent (mpreg agent --consul 8500).";

/** Checks only the cluster id. MPREG's own operations validate the other fields. */
const publicationSchema = z.lazy(() =>
  z.object({ registration: z.looseObject({ cluster_id: idSchema }), heartbeat: z.looseObject({}) }),
);

/** Used by `mpreg agent --consul`. They are not part of Consul's API. */
export const PUBLICATION_ENDPOINTS: Endpoints<Handler> = {
  "GET mpreg/holds/*": async (call, name) => ({ body: await findHolds(call, name) }),
  "PUT mpreg/publish": async (call) => ({ body: await publish(call, parseBody(call.body, publicationSchema)) }),
  "PUT mpreg/withdraw/*": async (call, clusterId) => {
    await withdraw(call, clusterId);
    return {};
  },
};

/** The edge acts as one node for all clients that use it without an agent. */
export async function runAtEdge(call: ConsulCall, command: NodeCommand): Promise<ConsulAnswer> {
  const { api, node, namespace } = call;
  const origin: Origin = { node, namespace, checkedBy: "hub" };
  const services = await addHolds(await servicesFor(call, origin, command), command, (name) => findHolds(call, name));
  const effect = command.run({ node, namespace, services, nodeChecks: [] });
  if (effect.kind === "answer") return effect;
  if (effect.kind === "set-node-checks") {
    if (effect.checks.length === 0) return {};
    throw notSupported("maintenance of an edge's node, which all clients share", "Use agent/service/maintenance.");
  }
  if (effect.kind === "remove") return withdraw(call, clusterIdOf(origin, effect.serviceId)).then(() => ({}));
  const { service } = effect;
  if (service.address === "" && !isLoopback(new URL(call.c.req.url).hostname))
    throw new ConsulError(400, "Missing service address. An edge does not know on which machine the service runs.");
  const { registration, heartbeat } = publicationOf(service, origin);
  const isUnchanged = services.some((known) => JSON.stringify(known) === JSON.stringify(service));
  if (isUnchanged) await api.run(sendHeartbeat, { params: { id: registration.cluster_id }, body: heartbeat });
  else await publish(call, { registration: { ...registration, ...hubChecks(service) }, heartbeat });
  return {};
}

/**
 * Loads the services that a command needs. It fetches only one cluster if the service id is given or can be derived
 * from the check id. It always asks a hub, because the mirror lacks the URLs of health checks.
 */
async function servicesFor(call: ConsulCall, origin: Origin, { serviceId, checkId }: NodeCommand): Promise<Service[]> {
  const likely = serviceId ?? checkId?.replace(/^service:/, "");
  if (likely !== undefined) {
    const params = { id: clusterIdOf(origin, likely) };
    const cluster = await call.api.run(getCluster, { params }).catch(ignoring("cluster_unknown", "records_missing"));
    const services = cluster ? instancesOf(cluster).map(({ service }) => service) : [];
    if (serviceId !== undefined || services[0]?.checks.some(({ id }) => id === checkId)) return services;
  }
  const instances = await listInstances(call, null, { region: origin.node.datacenter });
  return instances.filter(({ node }) => node.name === origin.node.name).map(({ service }) => service);
}

/**
 * Converts Consul checks to the check fields of a registration. A hub supports at most one TTL and one HTTP check per
 * cluster.
 */
function hubChecks({ checks }: Service): object {
  const ttls = checks.flatMap(({ ttlMs }) => ttlMs ?? []);
  const probes = checks.flatMap(({ probe }) => probe ?? []);
  if (checks.some(({ type }) => type === "tcp" || type === "grpc"))
    throw notSupported("TCP and gRPC checks at an edge, because hubs check only over HTTP", USE_AN_AGENT);
  if (ttls.length > 1 || probes.length > 1) throw notSupported("two checks of the same type at an edge", USE_AN_AGENT);
  const [probe] = probes;
  const refused = probe && Object.entries(agentOnlyFields(probe)).find(([, isSet]) => isSet);
  if (refused) throw notSupported(`checks with ${refused[0]} at an edge`, USE_AN_AGENT);
  const removals = checks.flatMap(({ deregisterAfterMs }) => deregisterAfterMs || []);
  return {
    ttl_ms: ttls[0],
    deregister_after_ms: removals.length > 0 ? Math.max(SHORTEST_DEREGISTER_MS, Math.min(...removals)) : undefined,
    health_check: probe && {
      url: probe.url,
      interval_ms: probe.intervalMs,
      timeout_ms: Math.min(probe.timeoutMs, probe.intervalMs, LONGEST_CHECK_MS),
    },
  };
}

function agentOnlyFields(probe: Probe): Record<string, boolean> {
  return {
    Method: probe.method !== "GET",
    Header: probe.headers.length > 0,
    Body: probe.body !== null,
    DisableRedirects: probe.ignoresRedirects === true,
    TLSServerName: probe.serverName !== undefined,
    TLSSkipVerify: !probe.verifiesTls,
    "SuccessBeforePassing, FailuresBeforeWarning or FailuresBeforeCritical": probe.thresholds !== undefined,
  };
}

async function publish(call: ConsulCall, { registration, heartbeat }: Publication): Promise<unknown> {
  const id = registration.cluster_id;
  const registered = await call.api.run(registerCluster, { body: registration, headers: ifMatch(identityIn(call)) });
  await call.api.run(sendHeartbeat, { params: { id }, body: heartbeat }).catch((error: unknown) => {
    // A status below 500 would say that nothing has changed.
    if (!(error instanceof ConsulError) || error.status >= 500) throw error;
    throw new ConsulError(503, `${id} is registered, but the state of its checks was refused: ${error.message}`);
  });
  await untilVisible(call, id, (cluster) => cluster !== null && consulPartOf(cluster) === consulPartOf(registration));
  return registered;
}

/**
 * Ends one registration, as an instance does. An operator's drain and window then wait for the next one, whichever role
 * the token has. A caller that names no registration means the present one.
 */
async function withdraw(call: ConsulCall, id: ClusterId): Promise<void> {
  if (!idSchema.safeParse(id).success) throw new ConsulError(400, `"${id}" is not a valid cluster id`);
  const own = identityIn(call);
  for (let attempt = 0; attempt < WITHDRAWAL_ATTEMPTS; attempt++) {
    const headers = ifMatch(own ?? (await readIdentity(call, id)));
    const removal = call.api.run(removeCluster, { params: { id }, headers }).catch(ignoring("cluster_unknown"));
    const isGone = await removal.then(() => true, ignoring("version_mismatch", "id_taken"));
    if (isGone) return untilVisible(call, id, (cluster) => cluster === null);
    if (own !== undefined) return;
    await sleep(delayOf(VISIBILITY_BACKOFF, attempt));
  }
  throw new ConsulError(503, `${id} has just been registered again, and was not deregistered. Try again.`);
}

/** An agent names the registration that it continues or ends. */
function identityIn({ query }: ConsulCall): string | undefined {
  return query.get("registration") ?? undefined;
}

/** Returns 0 for an unknown cluster, which an owner would refuse. */
async function readIdentity({ api }: ConsulCall, id: ClusterId): Promise<number> {
  const cluster = await api.run(getCluster, { params: { id } }).catch(ignoring("cluster_unknown", "records_missing"));
  return cluster ? cluster.registration : 0;
}

function ifMatch(identity: string | number | undefined): { readonly "if-match"?: string } {
  return identity === undefined ? {} : { "if-match": `"${identity}"` };
}

function consulPartOf(cluster: object): string | undefined {
  return JSON.stringify((cluster as { readonly metadata?: { readonly consul?: unknown } | null }).metadata?.consul);
}

/**
 * Waits briefly until look-ups reflect a write to the cluster. Consul's clients expect to read their own writes, but the
 * hub that look-ups depend on may not be the cluster's owner.
 */
async function untilVisible(
  call: ConsulCall,
  id: ClusterId,
  isCurrent: (cluster: object | null) => boolean,
): Promise<void> {
  const read = async (): Promise<object | null> => {
    const mirror = await mirrorFor(call.c, 0);
    if (mirror) return mirror.cluster(id)?.record ?? null;
    return call.api.run(getCluster, { params: { id }, isPinned: true }).catch(ignoring("cluster_unknown"));
  };
  for (let waits = 0; waits < VISIBILITY_READS; waits++) {
    // The write has succeeded, so a failure of this read is not reported.
    if (await read().then(isCurrent, () => true)) return;
    await sleep(delayOf(VISIBILITY_BACKOFF, waits));
  }
}
