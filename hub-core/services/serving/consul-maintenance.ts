/** Consul's API expresses maintenance as a critical check, which `addons/consul/formats/clusters.ts` stores in the metadata. */
import { type ClusterRecord, metadataWith } from "../../base/wire/catalog.ts";

/** Any operator can write metadata, so no part of it is certain to have its shape. */
function checksOf(
  record: ClusterRecord,
): readonly ({ readonly type?: unknown; readonly status?: unknown } | null)[] | null {
  const checks = (metadataWith(record, '"consul"') as { consul?: { checks?: unknown } } | null)?.consul?.checks;
  return Array.isArray(checks) ? checks : null;
}

export function isFromConsul(record: ClusterRecord): boolean {
  return checksOf(record) !== null;
}

/** True for the maintenance of a service or its node, which is planned work like a drain. */
export function isInConsulMaintenance(record: ClusterRecord): boolean {
  return checksOf(record)?.some((check) => check?.type === "maintenance") ?? false;
}

/** True if Consul's checks pass, so that only flap damping still keeps the cluster out of service. */
export function isOnlyDamped(record: ClusterRecord): boolean {
  return record.cause === "service" && (checksOf(record)?.every((check) => check?.status !== "critical") ?? false);
}
