/**
 * Estimates a hub's long-lived memory, because the platform does not expose the heap size. The weights were measured
 * after garbage collection, with `npm run bench -- memory` for one hub and `npm run bench -- region-memory` for a
 * region. The latter prints the estimate next to the measured heap.
 */
import type { Usage } from "./limits.ts";

export interface MemoryEstimate {
  /** Bytes that each hub needs for itself. */
  readonly own: number;
  /** Bytes shared by all hubs of one isolate. */
  readonly shared: number;
}

/** Memory overhead per record and per key, in addition to its encoded size. */
const RECORD = { own: 450, shared: 1_000 };
const STRONG_KEY = { own: 160, shared: 300 };
export const BYTES_PER_RECORD = RECORD.own + RECORD.shared;

/**
 * Estimates a hub's memory from the numbers of records, keys and bytes that it holds. `kept` has these by limit name.
 */
export function estimateMemory(kept: Readonly<Record<string, Usage>>): MemoryEstimate {
  let own = 0;
  let shared = 0;
  for (const [limit, { used }] of Object.entries(kept)) {
    const weight = limit === "keys" ? STRONG_KEY : limit.endsWith("records") ? RECORD : null;
    if (limit.endsWith("bytes")) shared += used;
    own += used * (weight?.own ?? 0);
    shared += used * (weight?.shared ?? 0);
  }
  return { own, shared };
}
