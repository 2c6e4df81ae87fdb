/**
 * Limits on the strong keys of one group. They change only through the log, because replicas with different limits
 * would compute different results from the same entries.
 */
import type { DurationMs } from "../../../base/types.ts";

/** Maximum number of keys. At the limit, a put of a new key is rejected. */
export const MAX_KEYS = 20_000;
/** Limits on the total UTF-8 size of keys and values, and on the number of leases, until the first `resize`. */
export const FIRST_MAX_BYTES = 8 * 1_024 * 1_024;
export const FIRST_MAX_LEASES = 1_024;
/** The highest value of `limits.max_strong_bytes`. */
export const HIGHEST_MAX_BYTES = 48 * 1_024 * 1_024;
export const MAX_LEASES = 4_096;
/** Room beyond the limits of a resized store, so that a full one still elects leaders and revokes tokens. */
export const RESERVE = { keys: 8_192, bytes: 2 * 1_024 * 1_024, bytesPerKey: 4_096 } as const;
/** The most that the writes of users can put into a group. */
export const FULLEST_BYTES = HIGHEST_MAX_BYTES + RESERVE.bytes;
/** The limits for declarations and decisions. They lie above all others, so that no application can block a rollback. */
export const OWN_ROOM = { keys: MAX_KEYS + RESERVE.keys + 2_048, bytes: FULLEST_BYTES + 4 * 1_024 * 1_024 } as const;
/** Allowed range of a lease's TTL. A shorter lease could expire during a leader election. */
export const MIN_LEASE_MS: DurationMs = 1_000;
export const MAX_LEASE_MS: DurationMs = 24 * 3_600_000;
/** Limits on the change history for watches. At either limit, the oldest revision is evicted. */
export const MAX_CHANGES = 4_096;
export const MAX_CHANGE_BYTES = 2 * 1_024 * 1_024;

/** Soft limit on the page size. The item that exceeds it is the last of its page. */
export const MAX_PAGE_BYTES = 1_024 * 1_024;
