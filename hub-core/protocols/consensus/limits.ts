/**
 * Limits of the replicated state machine. They are not configurable, because replicas with different limits would
 * compute different results from the same log.
 */
import type { DurationMs } from "../../base/types.ts";

/**
 * Maximum number of sessions, well above the size of any group. At the limit, the least recently used session is
 * evicted.
 */
export const MAX_SESSIONS = 1_024;
/**
 * Maximum distance between a command's sequence number and its session's oldest pending command. Commands beyond it are
 * rejected.
 */
export const MAX_OUTSTANDING = 4_096;
/**
 * Maximum total size of cached replies. At the limit, the oldest replies of the least recently used session are
 * evicted.
 */
export const MAX_OUTCOME_BYTES = 8 * 1_024 * 1_024;

/** Limits on stored Idempotency-Keys. At either limit, the oldest key is evicted. */
export const MAX_IDEMPOTENCY_KEYS = 8_192;
export const MAX_IDEMPOTENCY_BYTES = 4 * 1_024 * 1_024;
/** Lifetime of an Idempotency-Key, measured by the timestamps of log entries. */
export const IDEMPOTENCY_TTL_MS: DurationMs = 24 * 3_600_000;

/** Hard limits on pending proposals, regardless of configuration. At either limit, new proposals are rejected. */
export const MAX_PENDING = 10_000;
export const MAX_PENDING_BYTES = 8 * 1_024 * 1_024;
export const MAX_PROPOSAL_MS: DurationMs = 30 * 24 * 3_600_000;
/** Limits on retained decided proposals. At either limit, the oldest one is evicted. */
export const MAX_DECIDED = 1_000;
export const MAX_DECIDED_BYTES = 4 * 1_024 * 1_024;
/** Maximum number of hubs with vote statistics. At the limit, the least recently updated record is evicted. */
export const MAX_VOTERS_RECORDED = 128;
/** Number of vote latencies kept per voter to compute the median. */
export const LATENCIES_KEPT = 101;

/**
 * Delay before a hub approves a ballot automatically, so that operators can vote first. For a ballot open longer than
 * `LONG_BALLOT_MS`, the delay is half of its duration.
 */
export const BALLOT_GRACE_MS: DurationMs = 1_000;
export const LONG_BALLOT_MS: DurationMs = 60_000;
