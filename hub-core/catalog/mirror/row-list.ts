/** A growable list of unsigned 32-bit integers. */
const GROWTH = 1.1;

export class RowList {
  #rows = new Uint32Array(4);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  at(index: number): number {
    return this.#rows[index] as number;
  }

  set(index: number, row: number): void {
    this.#rows[index] = row;
  }

  add(row: number): void {
    if (this.#size === this.#rows.length) {
      const grown = new Uint32Array(Math.ceil(this.#size * GROWTH) + 4);
      grown.set(this.#rows);
      this.#rows = grown;
    }
    this.#rows[this.#size++] = row;
  }

  /** Removes `row` by moving the last element into its place. */
  remove(row: number): void {
    const index = this.#rows.subarray(0, this.#size).indexOf(row);
    if (index >= 0) this.#rows[index] = this.#rows[--this.#size] as number;
  }
}
