import type { ClusterView } from "../../base/machine/catalog-view.ts";
import { packedCluster } from "../../base/wire/catalog.ts";

/** The usual size of a cluster's other fields. */
const FIXED_BYTES = 100;

/** Estimates the encoded size of a cluster without encoding it. */
export function sizeOf({ record }: ClusterView): number {
  let bytes = FIXED_BYTES + record.clusterId.length + record.reason.length + packedCluster.bulkOf(record);
  for (const { reason } of record.failingEndpoints) bytes += reason.length;
  for (const { name, version, tags } of record.services)
    bytes += tags.reduce((sum, tag) => sum + 1 + tag.length, 10 + name.length + (version?.length ?? 0));
  return bytes;
}
