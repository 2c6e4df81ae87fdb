/** The local copy of one hub's log: the newest rumor per key, and the sequence number up to which it is complete. */
import { isDetailKey, type Rumor } from "../../../base/wire/catalog.ts";
import { MAX_AHEAD } from "../limits.ts";
import type { Kinds } from "./kinds.ts";

const NOTHING_AHEAD: ReadonlySet<number> = new Set();

export class OriginLog {
  /** True if the details are left out. `completeUpTo` then refers to the other records. */
  isOutline = false;
  /** Sorted by key. A `Map` would need four times the memory, in each of a region's hubs. */
  readonly #byKey: Rumor[] = [];
  /** The rumors of `#byKey`, sorted by sequence number. */
  readonly #ordered: Rumor[] = [];
  /** Sequence numbers received beyond a gap. */
  #ahead: Set<number> | null = null;
  #completeUpTo = 0;
  #historic = 0;
  /** Null after a change to the outline. */
  #lastOfOutline: number | null = null;
  readonly #kinds: Kinds;

  constructor(kinds: Kinds) {
    this.#kinds = kinds;
  }

  /** Sequence number up to which all records that are not superseded have been received. */
  get completeUpTo(): number {
    return this.#completeUpTo;
  }

  /** True if only history remains. */
  get isSpent(): boolean {
    return this.#byKey.length === this.#historic;
  }

  get hasGap(): boolean {
    return (this.#ahead ?? NOTHING_AHEAD).size > 0;
  }

  /** The highest sequence number received, including those beyond a gap. */
  get highest(): number {
    let highest = this.#completeUpTo;
    for (const seq of this.#ahead ?? NOTHING_AHEAD) highest = Math.max(highest, seq);
    return highest;
  }

  seen(seq: number): boolean {
    return seq <= this.#completeUpTo || (this.#ahead ?? NOTHING_AHEAD).has(seq);
  }

  newest(key: string): Rumor | undefined {
    const found = this.#byKey[this.#placeOf(key)];
    return found?.key === key ? found : undefined;
  }

  at(seq: number): Rumor | undefined {
    const found = this.#ordered[this.#firstAbove(seq - 1)];
    return found?.seq === seq ? found : undefined;
  }

  /** Returns the highest sequence number up to `bound` that is not a detail's, or 0. */
  lastOfOutline(bound: number): number {
    this.#lastOfOutline ??= this.#searchOutline(Number.POSITIVE_INFINITY);
    return this.#lastOfOutline <= bound ? this.#lastOfOutline : this.#searchOutline(bound);
  }

  #searchOutline(bound: number): number {
    for (let i = this.#firstAbove(bound) - 1; i >= 0; i--) {
      const { key, seq } = this.#ordered[i] as Rumor;
      if (!isDetailKey(key)) return seq;
    }
    return 0;
  }

  /** Returns a copy, oldest first. */
  rumors(): Rumor[] {
    return this.#ordered.slice();
  }

  put(rumor: Rumor): void {
    if (!isDetailKey(rumor.key)) this.#lastOfOutline = null;
    const at = this.#placeOf(rumor.key);
    const old = this.#byKey[at];
    if (old?.key === rumor.key) {
      this.#take(old);
      this.#byKey[at] = rumor;
    } else {
      this.#count(rumor.key, 1);
      this.#byKey.splice(at, 0, rumor);
    }
    // This is almost always an append, so the splice is cheap.
    this.#ordered.splice(this.#firstAbove(rumor.seq), 0, rumor);
  }

  drop(key: string): Rumor | undefined {
    const at = this.#placeOf(key);
    const rumor = this.#byKey[at];
    if (rumor?.key !== key) return undefined;
    this.#byKey.splice(at, 1);
    this.#count(key, -1);
    this.#lastOfOutline = null;
    this.#take(rumor);
    return rumor;
  }

  /** Marks `seq` as received. At most MAX_AHEAD numbers are tracked beyond a gap, and the rest are fetched again. */
  see(seq: number): void {
    if (this.seen(seq)) return;
    if (seq !== this.#completeUpTo + 1) {
      this.#ahead ??= new Set();
      if (this.#ahead.size < MAX_AHEAD) this.#ahead.add(seq);
      return;
    }
    this.#completeUpTo = seq;
    this.#closeGap();
  }

  complete(upTo: number): void {
    if (upTo <= this.#completeUpTo) return;
    this.#completeUpTo = upTo;
    for (const seq of this.#ahead ?? NOTHING_AHEAD) if (seq <= upTo) this.#ahead?.delete(seq);
    this.#closeGap();
  }

  /** Marks the log as incomplete after `upTo`, but keeps its records. */
  reopen(upTo: number): void {
    this.#completeUpTo = Math.min(this.#completeUpTo, upTo);
    this.#ahead = null;
  }

  /** Yields the rumors with a sequence number above `after`, in ascending order. */
  *since(after: number): IterableIterator<Rumor> {
    for (let i = this.#firstAbove(after); i < this.#ordered.length; i++) yield this.#ordered[i] as Rumor;
  }

  #count(key: string, by: 1 | -1): void {
    if (this.#kinds.at(key).lifetime === "history") this.#historic += by;
  }

  #closeGap(): void {
    while (this.#ahead?.delete(this.#completeUpTo + 1)) this.#completeUpTo += 1;
    if (this.#ahead?.size === 0) this.#ahead = null;
  }

  #take(rumor: Rumor): void {
    this.#ordered.splice(this.#ordered.indexOf(rumor, this.#firstAbove(rumor.seq - 1)), 1);
  }

  /** Returns the index in `#byKey` at which the key is, or belongs. */
  #placeOf(key: string): number {
    let low = 0;
    let high = this.#byKey.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#byKey[middle] as Rumor).key < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the index of the first rumor with a sequence number above `bound`. */
  #firstAbove(bound: number): number {
    const ordered = this.#ordered;
    let low = 0;
    let high = ordered.length;
    if (high > 0 && (ordered[high - 1] as Rumor).seq <= bound) return high;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((ordered[middle] as Rumor).seq > bound) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
