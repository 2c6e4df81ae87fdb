/**
 * Limits on the strong keys of one group. They are not configurable, because replicas with different limits would
 * compute different results from the same log.
 */
import type { DurationMs } from "../../common/types.ts";

/** Maximum number of keys. At the limit, a put of a new key is rejected. */
export const MAX_KEYS = 20_000;
/** Maximum total UTF-8 size of keys and values. A put that would exceed it is rejected. */
export const MAX_BYTES = 8 * 1_024 * 1_024;
/** Maximum number of leases. At the limit, new leases are rejected. */
export const MAX_LEASES = 1_024;
/** Allowed range of a lease's TTL. A shorter lease could expire during a leader election. */
export const MIN_LEASE_MS: DurationMs = 1_000;
export const MAX_LEASE_MS: DurationMs = 24 * 3_600_000;
/** Limits on the change history for watches. At either limit, the oldest revision is evicted. */
export const MAX_CHANGES = 4_096;
export const MAX_CHANGE_BYTES = 2 * 1_024 * 1_024;

/** Default and maximum number of items per page. */
export const DEFAULT_PAGE = 100;
export const MAX_PAGE = 1_000;
/** Soft limit on the page size. The item that exceeds it is the last of its page. */
export const MAX_PAGE_BYTES = 1_024 * 1_024;
