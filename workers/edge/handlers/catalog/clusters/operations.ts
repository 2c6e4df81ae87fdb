/** The operations that register, list, drain and remove clusters. */
import { withRouteSpread } from "../../../../../hub-core/base/time/route-spread.ts";
import type { Json } from "../../../../../hub-core/base/types.ts";
import { METADATA_BYTES } from "../../../../../hub-core/base/wire/catalog.ts";
import { registrationOf, reportOf } from "../../../../../hub-core/catalog/registry/index.ts";
import { invalid, jsonFault, refusal } from "../../../filters/http/index.ts";
import { operation, routesOf } from "../../../filters/operation.ts";
import { ask, type HubContext, isIncomplete, writeKey, writeOptions } from "../../../hub-client/index.ts";
import { withDefaultLifetime } from "./default-lifetime.ts";
import * as described from "./descriptions.ts";

export const getRegistryStatus = operation(described.getRegistryStatus, (c) => ask(c, { kind: "registry-status" }));

export const registerCluster = operation(described.postCluster, async (c, { json, exact }) => {
  const { metadata } = exact as { readonly metadata?: Json };
  // Check the size again, because exact numbers may be longer than the rounded ones that the schema saw.
  const fault = metadata === undefined ? null : jsonFault(metadata, METADATA_BYTES);
  if (fault !== null) return refusal(invalid([{ path: "metadata", message: fault }]));
  const cluster = {
    ...registrationOf(withDefaultLifetime(json, c.env.deployment.federation.settings.proxy)),
    metadata,
  };
  const reply = await ask(c, { kind: "cluster-register", cluster, ...instanceOf(c), ...writeOptions(c) });
  return withRouteSpread(reply, c.env.deployment.federation.settings.proxy.edgeFreshnessMs);
});

export const listClusters = operation(described.listClusters, (c, { query }) =>
  ask(c, { kind: "cluster-list", ...query }),
);

/** Local hubs hold full records only for their own region, so any other record is read from the highest-tier hub. */
export const getCluster = operation(described.getCluster, async (c, { params }) => {
  const { hubs, deployment } = c.env;
  const question = { kind: "cluster-get", clusterId: params.id } as const;
  const reply = await ask(c, question);
  const widest = hubs.candidates.slice(1).at(-1);
  if (widest === undefined || (reply.ok && deployment.hosted.includes(reply.value.hub_id))) return reply;
  const { reply: fuller } = await hubs.askAt(widest, question);
  return fuller.ok && !isIncomplete(fuller) ? fuller : reply;
});

export const removeCluster = operation(described.deleteCluster, (c, { params }) =>
  ask(c, { kind: "cluster-remove", clusterId: params.id, ...instanceOf(c), ...writeOptions(c) }),
);

export const sendHeartbeat = operation(described.putHeartbeat, async (c, { params, json }) => {
  const reply = await ask(c, {
    kind: "cluster-heartbeat",
    clusterId: params.id,
    ...instanceOf(c),
    ...reportOf(json),
    ...(json.is_leaving && { isLeaving: true }),
    ...writeOptions(c),
  });
  return withRouteSpread(reply, c.env.deployment.federation.settings.proxy.edgeFreshnessMs);
});

const checkCluster = operation(described.postCheck, (c, { params }) =>
  ask(c, { kind: "cluster-check", clusterId: params.id, ...writeOptions(c) }),
);

const drainCluster = operation(described.postDrain, (c, { params }) => askKeyed(c, "cluster-drain", params.id));

const undrainCluster = operation(described.postUndrain, (c, { params }) => askKeyed(c, "cluster-undrain", params.id));

/** The edge asks again if a hub is slow. With a key, the owner recognizes that, and audits the change once. */
function askKeyed(c: HubContext, kind: "cluster-drain" | "cluster-undrain", clusterId: string) {
  return ask(c, { kind, clusterId, ...instanceOf(c), ...writeOptions(c), idempotencyKey: writeKey(c) });
}

const endMaintenance = operation(described.deleteMaintenance, (c, { params }) =>
  ask(c, { kind: "cluster-maintenance-end", clusterId: params.id, ...writeOptions(c) }),
);

const scheduleMaintenance = operation(described.postMaintenance, (c, { params, json }) => {
  const window = {
    startsAt: Date.parse(json.starts_at),
    endsAt: Date.parse(json.ends_at),
    ...(json.force && { isAbsolute: true }),
    ...(json.replace && { replaces: true }),
  };
  return ask(c, { kind: "cluster-maintenance", clusterId: params.id, ...window, ...writeOptions(c) });
});

/** An instance names its registration. The operation's description has validated the header. */
function instanceOf({ req }: HubContext): { readonly ifRegistration?: number } {
  const tag = req.header("if-match") ?? "*";
  return tag === "*" ? {} : { ifRegistration: Number(tag.slice(1, -1)) };
}

export const registryRoutes = routesOf([
  getRegistryStatus,
  registerCluster,
  listClusters,
  getCluster,
  removeCluster,
  sendHeartbeat,
  checkCluster,
  drainCluster,
  undrainCluster,
  endMaintenance,
  scheduleMaintenance,
]);
