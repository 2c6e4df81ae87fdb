/** Decides whether a request means the registration that a cluster has now (REG-60). */
import { type Refusal, refused } from "../../../base/problem.ts";
import { type ClusterId, DEFAULT_NAMESPACE, type Millis } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import type { ClusterWrite } from "./registry-requests.ts";

/** No hub has given out an identity that lies further in the future. */
export const MAX_CLOCK_ERROR_MS = 60_000;

/** True if the namespace has registered the id at the same time as the record's namespace. */
export function hasLostTo(record: ClusterRecord, isMeant: (namespace: string) => boolean): boolean {
  return record.decisions?.others.some(({ namespace, hasLost }) => hasLost && isMeant(namespace)) ?? false;
}

export function idTaken(id: ClusterId): Refusal {
  return refused(409, "id_taken", `Another namespace has registered ${id} first. Choose another cluster_id.`);
}

export function contested(id: ClusterId): Refusal {
  const detail = `Two namespaces have registered ${id} at the same time. Retry at another edge.`;
  return refused(503, "owner_unsettled", detail);
}

export function isOfInstance(write: ClusterWrite): boolean {
  return (
    ("byAgent" in write && write.byAgent === true) || ("ifRegistration" in write && write.ifRegistration !== undefined)
  );
}

/** Refuses a request that means another registration than the record's. */
export function replacedIn(write: ClusterWrite, record: ClusterRecord, now: Millis): Refusal | null {
  const own = "ifRegistration" in write ? write.ifRegistration : undefined;
  const { clusterId } = record;
  if (write.kind === "cluster-register") {
    const { namespace = DEFAULT_NAMESPACE } = write.cluster;
    const isForeign = own !== undefined && namespace !== record.namespace;
    if (isForeign || hasLostTo(record, (other) => other === namespace)) return idTaken(clusterId);
  }
  // A record that was stored before protocol version 7 has no identity.
  if (own === undefined || own === record.registeredAt || record.registeredAt === 0) return null;
  // An unlimited token does not show the caller's namespace.
  if (own > record.registeredAt && write.kind !== "cluster-register" && hasLostTo(record, () => true))
    return idTaken(clusterId);
  // This hub has not received the caller's registration yet. Another one would bring it here.
  const isUnseen = own > record.registeredAt && own <= Math.max(now, record.registeredAt) + MAX_CLOCK_ERROR_MS;
  if (isUnseen) return write.kind === "cluster-heartbeat" ? unknown(write) : null;
  const detail = `${clusterId} was registered again since, so nothing was changed. Omit If-Match to act on the present registration.`;
  return refused(412, "version_mismatch", detail);
}

export function unknown({ kind, clusterId }: { readonly kind: string; readonly clusterId: ClusterId }): Refusal {
  const advice = kind === "cluster-heartbeat" ? " Register it again." : "";
  return refused(404, "cluster_unknown", `No cluster "${clusterId}" is registered.${advice}`);
}
