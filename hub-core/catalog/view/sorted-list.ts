/** A list that stays sorted. Moving 20,000 entries takes microseconds, so a tree would only cost memory. */
export class SortedList<T> {
  readonly #isBefore: (a: T, b: T) => boolean;
  readonly #values: T[];

  /** `isBefore` must tell any two values of the list apart. The list takes over `sorted`. */
  constructor(isBefore: (a: T, b: T) => boolean, sorted: T[] = []) {
    this.#isBefore = isBefore;
    this.#values = sorted;
  }

  /** Later changes alter this array. */
  get values(): readonly T[] {
    return this.#values;
  }

  add(value: T): void {
    this.#values.splice(this.#placeOf(value), 0, value);
  }

  /** The value must be in the list. */
  delete(value: T): void {
    this.#values.splice(this.#placeOf(value), 1);
  }

  #placeOf(value: T): number {
    return countLeading(this.#values, (other) => this.#isBefore(other, value));
  }
}

/** Counts by binary search, so all values that pass the test must come before the others. */
export function countLeading<T>(sorted: readonly T[], passes: (value: T) => boolean): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (passes(sorted[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low;
}
