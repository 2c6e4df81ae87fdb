/**
 * Estimates long-lived memory, because the platform does not expose the heap size. The weights of clusters and audit
 * records were measured on workerd, with `npm run bench -- scale --only=heap,workerd`. Those of keys come from Node, whose
 * pointers are twice as large, and from `npm run bench -- region-memory`. Both print the estimate next to the heap.
 */

export interface MemoryEstimate {
  /** Bytes that each hub needs for itself. */
  readonly own: number;
  /** Bytes shared by all hubs of one isolate. */
  readonly shared: number;
}

/** The platform's memory limit per isolate. */
export const MAX_ISOLATE_BYTES = 128 * 1_048_576;
/** Baseline heap of the code and the edge, measured after garbage collection in a region with empty hubs. */
export const ISOLATE_BYTES = 20_000_000;
/** The heap that each empty hub adds, including the functions that get compiled for its work. */
const HUB_BYTES = 700_000;

/** Memory overhead of one item in addition to its encoded size, by the name of the limit that counts it. */
export const WEIGHTS = {
  records: { own: 45, shared: 480 },
  /** One service of one cluster, with its row in the routing tables of the edge. */
  offers: { own: 5, shared: 160 },
  clusters: { own: 2_500, shared: 0 },
  audit_records: { own: 10, shared: 200 },
  state_records: { own: 450, shared: 1_000 },
  keys: { own: 160, shared: 300 },
} as const satisfies Record<string, MemoryEstimate>;

/**
 * Estimates a hub's memory from the numbers of records, keys and bytes that it holds. `kept` has these by limit name.
 */
export function estimateMemory(kept: Readonly<Record<string, { readonly used: number }>>): MemoryEstimate {
  let own = HUB_BYTES;
  let shared = 0;
  for (const [limit, { used }] of Object.entries(kept)) if (limit.endsWith("bytes")) shared += used;
  for (const [limit, weight] of Object.entries(WEIGHTS)) {
    const used = kept[limit]?.used ?? 0;
    own += used * weight.own;
    shared += used * weight.shared;
  }
  return { own, shared };
}
