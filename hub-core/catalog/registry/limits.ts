/** The registry's limits and its behaviour at each. */

import { type HubConfig, LEAST_MESSAGE_BYTES, MAX_HUBS } from "../../base/config/hub-config.ts";
import type { DurationMs } from "../../base/types.ts";
import { MAX_AUDITED } from "../../base/wire/audit-records.ts";
import type { RecordKind } from "../../base/wire/record-kind.ts";

/** Maximum origin logs. At the limit an empty log of a departed hub is evicted. If there is none, the rumor is rejected. */
export const MAX_ORIGINS = MAX_HUBS;
/**
 * Maximum catalog records from all origins. At the limit new keys are rejected, and anti-entropy delivers them again
 * later.
 */
export const MAX_RECORDS = 60_000;
/**
 * Maximum encoded size of all catalog records, which take several times as much memory. Records beyond it are rejected.
 */
export const MAX_RECORD_BYTES_KEPT = 16_777_216;
/**
 * Maximum number and size of eventual-key records from all origins. At either limit local writes are refused, and
 * remote records are rejected until there is space.
 */
export const MAX_STATE_RECORDS = 20_000;
export const MAX_STATE_BYTES = 16_777_216;
/**
 * Maximum number and size of audit records from all origins. At either limit remote records are skipped permanently.
 */
export const MAX_AUDIT_RECORDS = MAX_ORIGINS * MAX_AUDITED;
export const MAX_AUDIT_BYTES = 8_388_608;
/** Maximum sequence numbers tracked beyond a gap, per origin. Anti-entropy repairs the rest. */
export const MAX_AHEAD = 256;
/** Maximum encoded size of one record, so that it fits into a frame. Larger registrations are refused. */
export const MAX_RECORD_BYTES = 24_576;
/**
 * Maximum size of the clusters in one assignment. With its header, it fits the smallest frame size that a hub can
 * configure.
 */
export const MAX_ASSIGNMENT_BYTES = LEAST_MESSAGE_BYTES - 1_024;
/** Maximum size of the claims that a lean hub gets in one message. A relayed message may have twice as much. */
export const MAX_LENT_BYTES = 524_288;
/**
 * Maximum unanswered requests of a hub for second opinions. Others wait for their turn. Half are reserved for clusters
 * that have just begun to fail.
 */
export const MAX_OPINIONS_ASKED = 4;
/** Maximum checks that a hub runs for other hubs at a time, and that wait for it. Further requests are dropped. */
export const MAX_OPINIONS_GIVEN = 2;
export const MAX_OPINIONS_WAITING = 32;
/** Maximum reported round-trip times per hub. At the limit new pairs are refused. */
export const MAX_LATENCIES = 1_000;
/** Maximum test messages per hub. At the limit the oldest is evicted. */
export const MAX_TESTS = 100;
/** Maximum outcomes stored for retries. At the limit the oldest is evicted. */
export const MAX_IDEMPOTENCY_KEYS = 1_000;
export const IDEMPOTENCY_TTL_MS = 24 * 3_600_000;
/** Maximum unconfirmed tombstones in a hub's own log, and from all origins. At either limit removals are refused. */
export const MAX_OWN_UNCONFIRMED = 2_000;
export const MAX_UNCONFIRMED = MAX_RECORDS / 3;
/** Interval at which a hub publishes its whole log again (REG-101). */
export const COMPACT_EVERY_MS: DurationMs = 24 * 3_600_000;

/** Maximum confirmed tombstones in a hub's own log. At the limit the oldest is evicted. */
export function maxTombstones(config: HubConfig): number {
  return 4 * config.limits.maxClusters;
}

/** Maximum withdrawals in a hub's own log, of which the oldest is evicted. At as many waiting decisions, requests are refused. */
export function maxWithdrawals(config: HubConfig): number {
  return 3 * config.limits.maxClusters;
}

/**
 * Maximum records accepted from one origin. It is twice what this hub could write itself, because peers may have higher
 * limits.
 */
export function maxRecordsPerOrigin(config: HubConfig, kinds: readonly RecordKind[]): number {
  const carried = kinds
    .filter(({ lifetime }) => lifetime === "withdrawable")
    .reduce((sum, { key }) => sum + (typeof key === "string" ? 1 : key.slots), 0);
  const clusters = config.limits.maxClusters + maxTombstones(config) + maxWithdrawals(config);
  const hubStates = config.limits.maxRegionalHubs + 2 * config.limits.maxChildHubs;
  return 2 * (clusters + MAX_OWN_UNCONFIRMED + hubStates + MAX_LATENCIES + MAX_TESTS + carried + 3);
}
