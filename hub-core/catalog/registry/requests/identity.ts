/** Decides whether a request means the registration that a cluster has now (REG-60). */
import { type Refusal, refused } from "../../../base/problem.ts";
import { type ClusterId, DEFAULT_NAMESPACE } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";
import { STAMP_STEPS } from "../../../base/wire/decisions.ts";
import type { Stamp } from "../model/merge.ts";
import type { ClusterWrite } from "./registry-requests.ts";

/** True if the namespace has registered the id at the same time as the record's namespace. */
export function hasLostTo(record: ClusterRecord, isMeant: (namespace: string) => boolean): boolean {
  return record.decisions?.others.some(({ namespace, hasLost }) => hasLost && isMeant(namespace)) ?? false;
}

export function idTaken(id: ClusterId): Refusal {
  return refused(409, "id_taken", `Another namespace has registered ${id} first. Choose another cluster_id.`);
}

export function contested(id: ClusterId): Refusal {
  return refused(
    503,
    "owner_unsettled",
    `Two namespaces have registered ${id} at the same time. Retry at another edge.`,
  );
}

/** The API's numbers are whole. One above this limit counts the fractions of a stamp, and any other its milliseconds. */
const MOST_MILLISECONDS = 1e13;
/** Keeps the two kinds of number apart, even if a clock is set to 1970. */
export const EARLIEST_FRACTION = MOST_MILLISECONDS / STAMP_STEPS;

export function numberOf(stamp: Stamp): number {
  return Number.isInteger(stamp) ? stamp : stamp * STAMP_STEPS;
}

/** Returns the registration that the request names. */
export function namedBy(write: ClusterWrite): Stamp | undefined {
  const number = "ifRegistration" in write ? write.ifRegistration : undefined;
  return number !== undefined && number > MOST_MILLISECONDS ? number / STAMP_STEPS : number;
}

/** A record that has passed an older hub has no fraction, or no stamp at all. */
export function isStampOf(named: Stamp, recorded: Stamp): boolean {
  return named === recorded || Math.floor(named) === recorded || recorded === 0;
}

export function isOfInstance(write: ClusterWrite): boolean {
  return ("byAgent" in write && write.byAgent === true) || namedBy(write) !== undefined;
}

/** Refuses a request that means another registration than the record's. */
export function replacedIn(write: ClusterWrite, record: ClusterRecord): Refusal | null {
  const own = namedBy(write);
  const { clusterId } = record;
  if (write.kind === "cluster-register") {
    const { namespace = DEFAULT_NAMESPACE } = write.cluster;
    const isForeign = own !== undefined && namespace !== record.namespace;
    if (isForeign || hasLostTo(record, (other) => other === namespace)) return idTaken(clusterId);
  }
  if (own === undefined || isStampOf(own, record.registeredAt)) return null;
  // An unlimited token does not show the caller's namespace.
  if (own > record.registeredAt && write.kind !== "cluster-register" && hasLostTo(record, () => true))
    return idTaken(clusterId);
  // This hub has not received the caller's registration yet. Another one would bring it here.
  if (own > record.registeredAt) return write.kind === "cluster-heartbeat" ? unknown(write) : null;
  const detail = `${clusterId} was registered again since, so nothing was changed. Omit If-Match to act on the present registration.`;
  return refused(412, "version_mismatch", detail);
}

export function unknown({ kind, clusterId }: { readonly kind: string; readonly clusterId: ClusterId }): Refusal {
  const advice = kind === "cluster-heartbeat" ? " Register it again." : "";
  return refused(404, "cluster_unknown", `No cluster "${clusterId}" is registered.${advice}`);
}
