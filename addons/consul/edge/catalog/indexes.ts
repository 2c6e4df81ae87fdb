/**
 * The catalog's `X-Consul-Index`.
 *
 * The catalog has no global log, and each hub counts its own versions. So an index consists of the time of the read and,
 * in its low bits, a digest of the answer. The time makes it increase across edges and restarts. The digest lets any edge
 * see whether the client already has the current answer.
 *
 * Lua prints numbers with 14 digits, and the index has no more until 2074. A client that sends a higher index
 * than the edge's gets a still higher one, because some clients ignore an index that has fallen.
 */
import type { DurationMs, Millis } from "../../../../hub-core/base/types.ts";

const EPOCH: Millis = Date.UTC(2026, 0, 1);
const TICK_MS: DurationMs = 1_000;
const DIGESTS = 2 ** 16;
const MAX_ISSUED = 4_096;

export function indexAt(time: Millis): number {
  return Math.max(1, Math.floor((time - EPOCH) / TICK_MS)) * DIGESTS;
}

/** Whether `index` was given for an answer with this hash. */
export function isIndexOf(hash: number, index: number): boolean {
  return hash % DIGESTS === index % DIGESTS;
}

export class Indexes {
  /** The last index of each query, until the clock has passed them all. */
  readonly #issued = new Map<string, number>();
  #highest = 0;
  /** The highest index of the queries that were evicted from a full table. */
  #evicted = 0;

  /** Returns an index above `after`, and above the query's earlier ones unless the answer is the same. */
  next(query: string, hash: number, after: number, now: Millis): number {
    const ofNow = indexAt(now) + (hash % DIGESTS);
    if (indexAt(now) > this.#highest || this.#issued.size >= MAX_ISSUED) {
      this.#issued.clear();
      this.#evicted = this.#highest;
    }
    // An answer that changes within one tick may have a smaller digest, so it takes the next tick.
    const last = this.#issued.get(query) ?? this.#evicted;
    const index = Math.max(ofNow, isIndexOf(hash, last) ? last : above(last, hash));
    this.#issued.set(query, index);
    this.#highest = Math.max(this.#highest, index);
    // The edge that gave the client its index may have a clock that is ahead. Other clients must not inherit that.
    return Number.isSafeInteger(after + 2 * DIGESTS) ? Math.max(index, above(after, hash)) : index;
  }
}

function above(index: number, hash: number): number {
  const inSameTick = index - (index % DIGESTS) + (hash % DIGESTS);
  return inSameTick > index ? inSameTick : inSameTick + DIGESTS;
}
