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

  /** Sets a key and makes it the newest. */
  renew(key: K, value: V): void {
    this.delete(key);
    this.set(key, value);
  }

  trim(size: number): void {
    while (this.size > size) this.delete(this.keys().next().value as K);
  }
}
