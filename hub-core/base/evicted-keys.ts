/**
 * Fingerprints of Idempotency-Keys that were evicted while their clients may still retry. At full speed a hub fills
 * its table of results within a second, and a client needs several seconds to notice a lost hub.
 *
 * Fingerprints are not part of a snapshot, so they differ between replicas and must never affect how an entry is
 * applied. A new key matches one by mistake with a probability below 1 in 100 million.
 */
import { hash32 } from "./random.ts";
import type { DurationMs, Millis } from "./types.ts";

/** Longer than all attempts of a client together. */
export const RETRY_WINDOW_MS: DurationMs = 300_000;
export const KEYS_PER_TABLE = 65_536;
/** Together the tables take at most 4.5 MiB. */
export const MAX_TABLES = 9;
const SLOTS = 2 * KEYS_PER_TABLE;

/** A hash table with linear probing, in which 0 marks a free slot. */
interface Table {
  readonly slots: Int32Array;
  size: number;
  expiresAt: Millis;
}

export class EvictedKeys {
  /** Oldest first. */
  readonly #tables: Table[] = [];

  add(key: string, usedAt: Millis, now: Millis): void {
    const expiresAt = usedAt + RETRY_WINDOW_MS;
    while ((this.#tables[0]?.expiresAt ?? Infinity) <= now) this.#tables.shift();
    if (expiresAt <= now) return;
    const table = this.#tableWithRoom();
    const fingerprint = fingerprintOf(key);
    table.slots[slotOf(table.slots, hash32(key), fingerprint)] = fingerprint;
    table.size += 1;
    table.expiresAt = expiresAt;
  }

  has(key: string, now: Millis): boolean {
    const hash = hash32(key);
    const fingerprint = fingerprintOf(key);
    return this.#tables.some(
      ({ slots, expiresAt }) => now < expiresAt && slots[slotOf(slots, hash, fingerprint)] !== 0,
    );
  }

  #tableWithRoom(): Table {
    const newest = this.#tables.at(-1);
    if (newest && newest.size < KEYS_PER_TABLE) return newest;
    const table: Table = { slots: new Int32Array(SLOTS), size: 0, expiresAt: 0 };
    if (this.#tables.push(table) > MAX_TABLES) this.#tables.shift();
    return table;
  }
}

function fingerprintOf(key: string): number {
  return hash32(key, 0x5bd1e995) | 1;
}

/** Returns the slot that holds the fingerprint, or else the free slot for it. */
function slotOf(slots: Int32Array, hash: number, fingerprint: number): number {
  let slot = hash & (SLOTS - 1);
  while (slots[slot] !== 0 && slots[slot] !== fingerprint) slot = (slot + 1) % SLOTS;
  return slot;
}
