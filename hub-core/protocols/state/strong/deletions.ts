/**
 * The revisions of recent deletions, so that a listing can report when its prefix last changed. They are not part of
 * the replicated state. A replica that has forgotten a deletion reports a later revision, and never an earlier one.
 */
import { MAX_CHANGES } from "./limits.ts";
import { SortedKeys } from "./sorted-keys.ts";

export class Deletions {
  /** Oldest first. */
  readonly #revisions = new Map<string, number>();
  #sorted = new SortedKeys();
  #forgotten: number;

  /** Deletions up to the revision `forgotten` are unknown. */
  constructor(forgotten: number) {
    this.#forgotten = forgotten;
  }

  add(key: string, revision: number): void {
    if (!this.#revisions.delete(key)) this.#sorted.add(key);
    this.#revisions.set(key, revision);
    if (this.#revisions.size > MAX_CHANGES) this.#forgetHalf();
  }

  lastUnder(prefix: string): number {
    let last = this.#forgotten;
    for (const key of this.#sorted.under(prefix, undefined)) last = Math.max(last, this.#revisions.get(key) as number);
    return last;
  }

  /** Forgetting changes the answer for every prefix, so it should be rare. */
  #forgetHalf(): void {
    for (const [key, revision] of this.#revisions) {
      if (this.#revisions.size <= MAX_CHANGES / 2) break;
      this.#revisions.delete(key);
      this.#forgotten = revision;
    }
    this.#sorted = new SortedKeys([...this.#revisions.keys()].sort());
  }
}
