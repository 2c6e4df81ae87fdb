/** The registry's limits and its behaviour at each. */

import { type HubConfig, LEAST_MESSAGE_BYTES, MAX_HUBS } from "../../base/config/hub-config.ts";
import type { DurationMs } from "../../base/types.ts";
import { MAX_AUDITED } from "../../base/wire/audit-records.ts";

/** Maximum origin logs. At the limit an empty log of a departed hub is evicted. If there is none, the rumor is rejected. */
export const MAX_ORIGINS = MAX_HUBS;
/** The space for the definitions of all clusters. Beyond it, only the smaller namespaces can register (REG-105). */
export const CATALOG_BYTES = 32 * 1_048_576;
/** The space that the sides of a partition divide among themselves. */
export const PARTITIONED_CATALOG_BYTES = 56 * 1_048_576;
/** No side of a partition gets less space. */
export const LEAST_CATALOG_BYTES = 16 * 1_048_576;
/** A smaller definition counts as this much, which bounds the number of clusters too. */
export const LEAST_CLUSTER_BYTES = 384;
/** The reserve for other namespaces, as a fraction of the limit on top of which it comes. */
export const RESERVE = 1 / 4;
/**
 * Maximum number and encoded size of the catalog records from all origins. Registrations are refused long before. At
 * either limit new clusters are rejected, and anti-entropy delivers them again later (REG-6).
 */
export const MAX_RECORDS = 240_000;
export const MAX_RECORD_BYTES_KEPT = 80 * 1_048_576;
/** The number and size of eventual-key records from all origins at which writes that need space are refused. */
export const MAX_STATE_RECORDS = 20_000;
export const MAX_STATE_BYTES = 16_777_216;
/**
 * Multiples of those limits. Two sides of a partition can each reach them, and a backup then has the keys of both. A hub
 * also keeps the records that delete those keys.
 */
export const STATE_ROOM = { write: 1, restore: 2, kept: 2.5 } as const;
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
/** From this many unconfirmed tombstones on, an absent hub is awaited only for the ids that it may have received. */
export const MANY_UNCONFIRMED = 2_000;
/** Maximum unconfirmed tombstones of all hubs. Half of it holds one for each cluster of the largest federation. */
export const MAX_UNCONFIRMED = 50_000;
/** The hubs together keep this many confirmed tombstones for the tombstone TTL, and further ones only briefly. */
export const MAX_CONFIRMED = 4_000;
/** Time for a confirmation to reach every hub, including 10 s of clock skew. */
export const BRIEFLY_MS: DurationMs = 30_000;
/** Longest interval at which a hub publishes its whole log again (REG-101). */
export const COMPACT_EVERY_MS: DurationMs = 24 * 3_600_000;

/** Maximum confirmed tombstones that a hub keeps for longer than `BRIEFLY_MS`. At the limit the oldest is evicted. */
export function maxTombstones(config: HubConfig): number {
  return 4 * config.limits.maxClusters;
}

/** Maximum withdrawals in a hub's own log, of which the oldest is evicted. At as many waiting decisions, requests are refused. */
export function maxWithdrawals(config: HubConfig): number {
  return 3 * config.limits.maxClusters;
}
