/** The eventual keys of this hub, by name and in order. */
import { SortedKeys } from "../sorted-keys.ts";
import { EventualKey } from "./eventual-key.ts";

export class KeyTable {
  readonly #keys = new Map<string, EventualKey>();
  /** Null until the first listing, so that loading the keys sorts nothing. */
  #sorted: SortedKeys | null = null;

  /** Number of keys, including deleted keys whose tombstones have not been collected. */
  get size(): number {
    return this.#keys.size;
  }

  get(key: string): EventualKey | undefined {
    return this.#keys.get(key);
  }

  all(): IterableIterator<EventualKey> {
    return this.#keys.values();
  }

  at(key: string): EventualKey {
    let found = this.#keys.get(key);
    if (!found) {
      found = new EventualKey(key);
      this.#keys.set(key, found);
      this.#sorted?.add(key);
    }
    return found;
  }

  forget(key: string): void {
    if (this.#keys.delete(key)) this.#sorted?.delete(key);
  }

  /** The names, including those of deleted keys. */
  get sorted(): SortedKeys {
    this.#sorted ??= new SortedKeys([...this.#keys.keys()].sort());
    return this.#sorted;
  }

  /** Live keys that begin with `prefix` and come after `cursor`, in order. */
  *from(prefix: string, cursor: string | undefined): IterableIterator<EventualKey> {
    for (const key of this.sorted.under(prefix, cursor)) {
      const found = this.#keys.get(key);
      if (found && !found.isDead) yield found;
    }
  }
}
