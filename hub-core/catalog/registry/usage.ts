/** Reports the current usage of each limit for `/api/status`. */

import {
  MAX_AUDIT_BYTES,
  MAX_AUDIT_RECORDS,
  MAX_IDEMPOTENCY_KEYS,
  MAX_ORIGINS,
  MAX_RECORD_BYTES_KEPT,
  MAX_RECORDS,
  MAX_STATE_BYTES,
  MAX_STATE_RECORDS,
} from "./limits.ts";
import type { ClusterTombstones } from "./owned/cluster-tombstones.ts";
import type { OwnedClusters } from "./owned/owned-clusters.ts";
import type { RecordStore } from "./records/record-store.ts";
import type { IdempotentWrites } from "./requests/idempotent-writes.ts";

export function usageOf(parts: {
  readonly owned: OwnedClusters;
  readonly store: RecordStore;
  readonly tombstones: ClusterTombstones;
  readonly idempotentWrites: IdempotentWrites;
}) {
  const { owned, store, tombstones, idempotentWrites } = parts;
  return {
    clusters: { used: owned.size, max: owned.capacity },
    records: { used: store.catalogQuota.records, max: MAX_RECORDS },
    record_bytes: { used: store.catalogQuota.bytes, max: MAX_RECORD_BYTES_KEPT },
    unconfirmed_removals: tombstones.usage,
    state_records: { used: store.stateQuota.records, max: MAX_STATE_RECORDS },
    state_bytes: { used: store.stateQuota.bytes, max: MAX_STATE_BYTES },
    audit_records: { used: store.auditQuota.records, max: MAX_AUDIT_RECORDS },
    audit_bytes: { used: store.auditQuota.bytes, max: MAX_AUDIT_BYTES },
    origins: { used: store.origins, max: MAX_ORIGINS },
    idempotency_keys: { used: idempotentWrites.keys, max: MAX_IDEMPOTENCY_KEYS },
  };
}
