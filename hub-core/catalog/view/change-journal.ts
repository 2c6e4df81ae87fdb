/** A bounded journal of which ids changed at which version, so that readers can update incrementally. */
export class ChangeJournal<Id> {
  readonly #limit: number;
  /** A ring buffer. Entry n is at index n modulo the limit. */
  readonly #ids: Id[] = [];
  readonly #versions: number[] = [];
  #written = 0;
  /** Changes up to this version may have been evicted. */
  #forgotten: number;

  /** `since` is the version at which the journal starts. Beyond `limit` entries, the oldest is evicted. */
  constructor(limit: number, since: number) {
    this.#limit = Math.max(1, limit);
    this.#forgotten = since;
  }

  /** Records a change. Versions must not decrease between calls. */
  add(version: number, id: Id): void {
    const slot = this.#written % this.#limit;
    if (this.#written >= this.#limit) this.#forgotten = this.#versions[slot] as number;
    this.#ids[slot] = id;
    this.#versions[slot] = version;
    this.#written += 1;
  }

  /**
   * Returns the distinct ids that changed after `version`, newest first, or null if the journal does not reach back
   * that far.
   */
  since(version: number): readonly Id[] | null {
    if (version < this.#forgotten) return null;
    const found = new Set<Id>();
    const oldest = Math.max(0, this.#written - this.#limit);
    for (let n = this.#written - 1; n >= oldest; n--) {
      const slot = n % this.#limit;
      if ((this.#versions[slot] as number) <= version) break;
      found.add(this.#ids[slot] as Id);
    }
    return [...found];
  }
}
