/**
 * Hubs of one region often run in one isolate, and each keeps the same records, keys and log entries. This pool lets them keep one
 * copy of each. That is safe because only immutable values are shared, and a hub gets another hub's copy only when it equals its
 * own in every field: a hub cannot see whether a value is shared, so its behaviour stays a function of its events.
 *
 * The pool holds its values strongly. A `WeakRef` would free them sooner, but it keeps everything that is read until the end of the
 * current task, and a simulation is one long task. So both limits bound what the pool keeps after the last hub has dropped it.
 */
export interface SharedValuesOptions<T> {
  readonly maxValues: number;
  readonly maxBytes: number;
  readonly sizeOf: (value: T) => number;
}

/** The largest integer that V8 stores without a heap allocation. */
const SMALL_INTEGER = 0x3fff_ffff;

export class SharedValues<T extends object> {
  readonly #o: SharedValuesOptions<T>;
  /** Values by hash, oldest first. On a hash collision, the newer value wins. */
  readonly #held = new Map<number, T>();
  #bytes = 0;

  constructor(options: SharedValuesOptions<T>) {
    this.#o = options;
  }

  get size(): number {
    return this.#held.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  find(hash: number, isSame: (held: T) => boolean): T | undefined {
    const held = this.#held.get(hash & SMALL_INTEGER);
    return held && isSame(held) ? held : undefined;
  }

  keep(hash: number, value: T): T {
    const { maxValues, maxBytes, sizeOf } = this.#o;
    const key = hash & SMALL_INTEGER;
    this.#drop(key);
    this.#held.set(key, value);
    this.#bytes += sizeOf(value);
    // An iterator first skips all deleted entries, which is too slow for every call.
    if (this.#held.size <= maxValues && this.#bytes <= maxBytes) return value;
    for (const oldest of this.#held.keys()) {
      this.#drop(oldest);
      if (this.#held.size <= maxValues && this.#bytes <= maxBytes) break;
    }
    return value;
  }

  forget(hash: number, value: T): void {
    if (this.#held.get(hash & SMALL_INTEGER) === value) this.#drop(hash & SMALL_INTEGER);
  }

  forgetAll(isOutdated: (held: T) => boolean): void {
    for (const [key, held] of this.#held) if (isOutdated(held)) this.#drop(key);
  }

  #drop(key: number): void {
    const dropped = this.#held.get(key);
    if (dropped === undefined) return;
    this.#held.delete(key);
    this.#bytes -= this.#o.sizeOf(dropped);
  }
}

/** Deep equality that includes key order, because users' JSON is returned in the order in which it was written. */
export function isSame(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (Object.getPrototypeOf(a) !== Object.getPrototypeOf(b)) return false;
  const names = Object.keys(a);
  const others = Object.keys(b);
  return (
    names.length === others.length &&
    names.every((name, i) => name === others[i] && isSame(a[name as keyof typeof a], b[name as keyof typeof b]))
  );
}
