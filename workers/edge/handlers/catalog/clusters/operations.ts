/** The operations that register, list, drain and remove clusters. */
import type { Json } from "../../../../../hub-core/base/types.ts";
import { METADATA_BYTES } from "../../../../../hub-core/base/wire/catalog.ts";
import { registrationOf, reportOf } from "../../../../../hub-core/catalog/registry/index.ts";
import { invalid, jsonFault } from "../../../filters/http/index.ts";
import { operation, refusal, routesOf } from "../../../filters/operation.ts";
import { askFullest, askSynced, type HubContext, writeKey, writeOptions } from "../../../hub-client/index.ts";
import * as described from "./descriptions.ts";

export const getRegistryStatus = operation(described.getRegistryStatus, (c) =>
  askSynced(c, { kind: "registry-status" }),
);

export const registerCluster = operation(described.postCluster, async (c, { json, exact }) => {
  const { metadata } = exact as { readonly metadata?: Json };
  // Check the size again, because exact numbers may be longer than the rounded ones that the schema saw.
  const fault = metadata === undefined ? null : jsonFault(metadata, METADATA_BYTES);
  if (fault !== null) return refusal(invalid([{ path: "metadata", message: fault }]));
  const cluster = { ...registrationOf(json), metadata };
  return askSynced(c, { kind: "cluster-register", cluster, ...instanceOf(c), ...writeOptions(c) });
});

export const listClusters = operation(described.listClusters, (c, { query }) =>
  askSynced(c, { kind: "cluster-list", ...query }),
);

export const getCluster = operation(described.getCluster, (c, { params }) =>
  askFullest(c, { kind: "cluster-get", clusterId: params.id }),
);

export const removeCluster = operation(described.deleteCluster, (c, { params }) =>
  askSynced(c, { kind: "cluster-remove", clusterId: params.id, ...instanceOf(c), ...writeOptions(c) }),
);

export const sendHeartbeat = operation(described.putHeartbeat, (c, { params, json }) =>
  askSynced(c, {
    kind: "cluster-heartbeat",
    clusterId: params.id,
    ...instanceOf(c),
    ...reportOf(json),
    ...writeOptions(c),
  }),
);

const checkCluster = operation(described.postCheck, (c, { params }) =>
  askSynced(c, { kind: "cluster-check", clusterId: params.id, ...writeOptions(c) }),
);

const drainCluster = operation(described.postDrain, (c, { params }) => askKeyed(c, "cluster-drain", params.id));

const undrainCluster = operation(described.postUndrain, (c, { params }) => askKeyed(c, "cluster-undrain", params.id));

/** The edge asks again if a hub is slow. With a key, the owner recognizes that, and audits the change once. */
function askKeyed(c: HubContext, kind: "cluster-drain" | "cluster-undrain", clusterId: string) {
  const idempotencyKey = writeKey(c);
  return askSynced(c, { kind, clusterId, ...instanceOf(c), ...writeOptions(c), idempotencyKey }, { idempotencyKey });
}

const endMaintenance = operation(described.deleteMaintenance, (c, { params }) =>
  askSynced(c, { kind: "cluster-maintenance-end", clusterId: params.id, ...writeOptions(c) }),
);

const scheduleMaintenance = operation(described.postMaintenance, (c, { params, json }) => {
  const window = { startsAt: Date.parse(json.starts_at), endsAt: Date.parse(json.ends_at) };
  return askSynced(c, { kind: "cluster-maintenance", clusterId: params.id, ...window, ...writeOptions(c) });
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
