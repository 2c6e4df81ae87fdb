/**
 * Hash index from key to row number, with open addressing (Knuth, The Art of Computer Programming 3, §6.4). It needs
 * about five bytes per key.
 */

const EMPTY = 0;
const GONE = 0xffff_ffff;
const MAX_USED = 0.8;

export interface Key {
  readonly bytes: Uint8Array;
  readonly hash: number;
}

/** Gives the index access to the keys, which are stored in the rows. */
export interface Keys {
  hashOf(row: number): number;
  isAt(row: number, key: Uint8Array): boolean;
}

export class KeyIndex {
  readonly #keys: Keys;
  /** Each slot holds the row number plus one, so that 0 can mean empty. */
  #slots = new Uint32Array(16);
  /** Number of occupied slots, including tombstones. */
  #used = 0;

  constructor(keys: Keys) {
    this.#keys = keys;
  }

  /** Returns the key's row, or -1 if it is absent. */
  find(key: Key): number {
    const slot = this.#slotOf(key);
    return slot < 0 ? -1 : (this.#slots[slot] as number) - 1;
  }

  /** The row's key must not be in the index yet. */
  add(row: number): void {
    if (this.#used + 1 > this.#slots.length * MAX_USED) this.#rehash();
    this.#place(row);
  }

  remove(key: Key): void {
    const slot = this.#slotOf(key);
    if (slot >= 0) this.#slots[slot] = GONE;
  }

  #slotOf(key: Key): number {
    const mask = this.#slots.length - 1;
    for (let slot = key.hash & mask; ; slot = (slot + 1) & mask) {
      const held = this.#slots[slot] as number;
      if (held === EMPTY) return -1;
      if (held !== GONE && this.#keys.isAt(held - 1, key.bytes)) return slot;
    }
  }

  #place(row: number): void {
    const mask = this.#slots.length - 1;
    let slot = this.#keys.hashOf(row) & mask;
    while (this.#slots[slot] !== EMPTY) slot = (slot + 1) & mask;
    this.#slots[slot] = row + 1;
    this.#used += 1;
  }

  /** Drops tombstones, and doubles the table unless they made up most of it. */
  #rehash(): void {
    const held = this.#slots.filter((slot) => slot !== EMPTY && slot !== GONE);
    const isFull = held.length > (this.#slots.length * MAX_USED) / 2;
    this.#slots = new Uint32Array(this.#slots.length * (isFull ? 2 : 1));
    this.#used = 0;
    for (const slot of held) this.#place(slot - 1);
  }
}
