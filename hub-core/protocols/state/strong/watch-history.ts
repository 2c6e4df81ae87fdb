/**
 * The recent changes in order, so that watchers can resume from a revision. A revision is kept or evicted as a whole.
 */
import { invariant } from "../../../base/types.ts";
import { MAX_CHANGE_BYTES, MAX_CHANGES } from "./limits.ts";
import { type StoredKey, utf8Bytes } from "./stored-key.ts";

export interface KeyRevision {
  readonly revision: number;
  readonly key: string;
  /** The new version of the key, or null for a deletion. */
  readonly put: StoredKey | null;
}

/** Estimated memory per change, in addition to its key and value. */
const CHANGE_OVERHEAD = 64;
/** Placeholder for an evicted change, so that its value can be garbage-collected. */
const FORGOTTEN: KeyRevision = { revision: 0, key: "", put: null };

const LIMITS = { changes: MAX_CHANGES, bytes: MAX_CHANGE_BYTES };

export class WatchHistory {
  /** Entries before index `#first` have been evicted. */
  #changes: KeyRevision[];
  #first = 0;
  #bytes: number;
  #forgotten: number;
  readonly #max: typeof LIMITS;
  /** Gets each change that leaves the history, in order. */
  onEvicted: ((change: KeyRevision) => void) | null = null;

  /** `forgotten` is the highest revision whose changes are no longer available. */
  constructor(forgotten = 0, changes: readonly KeyRevision[] = [], max = LIMITS) {
    this.#max = max;
    this.#forgotten = forgotten;
    this.#changes = [...changes];
    this.#bytes = changes.reduce((sum, change) => sum + sizeOf(change), 0);
  }

  get size(): number {
    return this.#changes.length - this.#first;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get forgotten(): number {
    return this.#forgotten;
  }

  add(change: KeyRevision): void {
    if (change.revision <= this.#forgotten) return this.onEvicted?.(change);
    invariant(change.revision >= (this.#changes.at(-1)?.revision ?? 0), "revisions never go back");
    this.#changes.push(change);
    this.#bytes += sizeOf(change);
    while (this.size > this.#max.changes || this.#bytes > this.#max.bytes) this.#forgetOldest();
  }

  forgetWhile(isUnwanted: (oldest: number) => boolean): void {
    while (this.size > 0 && isUnwanted((this.#changes[this.#first] as KeyRevision).revision)) this.#forgetOldest();
  }

  /** Returns the changes after `revision`, or null if some of them have been evicted. */
  since(revision: number): Iterable<KeyRevision> | null {
    if (revision < this.#forgotten) return null;
    return this.#from(this.#firstAfter(revision));
  }

  [Symbol.iterator](): IterableIterator<KeyRevision> {
    return this.#from(this.#first);
  }

  /**
   * Evicts the oldest revision. This can be the revision being added if it alone exceeds the limits, as when a lease
   * with many keys expires.
   */
  #forgetOldest(): void {
    const revision = this.#changes[this.#first]?.revision as number;
    while (this.#changes[this.#first]?.revision === revision) {
      const change = this.#changes[this.#first] as KeyRevision;
      this.#bytes -= sizeOf(change);
      this.onEvicted?.(change);
      this.#changes[this.#first++] = FORGOTTEN;
    }
    this.#forgotten = revision;
    if (this.#first < this.size) return;
    this.#changes = this.#changes.slice(this.#first);
    this.#first = 0;
  }

  *#from(first: number): Generator<KeyRevision> {
    for (let at = first; at < this.#changes.length; at++) yield this.#changes[at] as KeyRevision;
  }

  #firstAfter(revision: number): number {
    let low = this.#first;
    let high = this.#changes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#changes[middle] as KeyRevision).revision <= revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function sizeOf({ key, put }: KeyRevision): number {
  return CHANGE_OVERHEAD + (put?.bytes ?? utf8Bytes(key));
}
