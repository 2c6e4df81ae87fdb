/** Limits of eventual keys and the behaviour at each limit. The number of keys is configured by `state.max_keys`. */
import type { DurationMs } from "../../../base/types.ts";

/** Maximum size of one value as canonical JSON. Larger writes are rejected. */
export const MAX_VALUE_BYTES = 16_384;
/** Maximum size of a key's merged value. It is checked on each write, so concurrent writes can exceed it. */
export const MAX_READ_BYTES = 65_536;
/** How deep a value may nest. */
export const MAX_DEPTH = 64;
/** Maximum number of elements that one write adds to or removes from a set. */
export const MAX_VALUES_PER_WRITE = 256;
/** Maximum number of set elements or map fields. It is checked on each write, so concurrent writes can exceed it. */
export const MAX_ELEMENTS = 4_096;
/** Maximum number of concurrent versions of a multi-value register. A write that would add another is rejected. */
export const MAX_SIBLINGS = 32;
/** Limits on the number and total size of recorded conflicts. At either limit, the oldest is evicted. */
export const MAX_CONFLICTS = 1_000;
export const MAX_CONFLICT_BYTES = 1_048_576;
/** Largest value stored in a conflict record. For a larger value, only its size is recorded. */
export const MAX_CONFLICT_VALUE_BYTES = 4_096;
/** Maximum number of keys that background maintenance reviews per round. */
export const KEYS_PER_ROUND = 20;
export const ROUND_MS: DurationMs = 100;
/** A page of keys ends once it exceeds this size, regardless of the requested limit. */
export const MAX_PAGE_BYTES = 262_144;
/** The removed counters of a map are pruned once they take this much space. */
export const PRUNE_AT_BYTES = 2_048;
