/**
 * An estimate of the memory that a hub takes, because the platform tells no object how large its heap is. It counts what a hub keeps for
 * long. What passes through comes on top.
 *
 * The weights come from heaps that were measured after a collection: `npm run bench -- memory` for one hub, and
 * `npm run bench -- region-memory` for the hubs of a region, which prints the estimate next to the measured heap.
 */
import type { Usage } from "./limits.ts";

export interface MemoryEstimate {
  /** Taken by each hub for itself. */
  readonly own: number;
  /** Taken once by all hubs that run in one isolate. */
  readonly shared: number;
}

/** Beside the text of a record or key. */
const RECORD = { own: 450, shared: 1_000 };
const STRONG_KEY = { own: 160, shared: 300 };
export const BYTES_PER_RECORD = RECORD.own + RECORD.shared;

/** `kept`: how much of each limit is used. */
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
