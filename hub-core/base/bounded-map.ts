/** A map that evicts its oldest key when it grows beyond `limit`. As in any map, `set` does not move an existing key. */
export class BoundedMap<K, V> extends Map<K, V> {
  readonly #limit: number;
  readonly #evicted: (() => void) | undefined;

  constructor(limit: number, evicted?: () => void) {
    super();
    this.#limit = limit;
    this.#evicted = evicted;
  }

  override set(key: K, value: V): this {
    super.set(key, value);
    if (this.size > this.#limit) this.#evicted?.();
    this.trim(this.#limit);
    return this;
  }

  /** The built-in method does not call `set`, so it would ignore the limit. */
  override getOrInsert(key: K, value: V): V {
    return this.getOrInsertComputed(key, () => value);
  }

  override getOrInsertComputed(key: K, compute: (key: K) => V): V {
    if (this.has(key)) return this.get(key) as V;
    const value = compute(key);
    this.set(key, value);
    return value;
  }

  /** Sets a key and makes it the newest. */
  renew(key: K, value: V): void {
    this.delete(key);
    this.set(key, value);
  }

  trim(size: number): void {
    while (this.size > size) this.delete(this.keys().next().value as K);
  }
}
