/**
 * An incrementally updated 64-bit digest of a version vector. It is the XOR of one hash per entry, so order does not
 * matter.
 */
import { hash32 } from "../random.ts";
import type { HubId } from "../types.ts";

const SALT_HIGH = 0x5bd1e995;
const SALT_LOW = 0x27d4eb2f;
const MAX_MOVES = 1_024;

export class VectorDigest {
  #high = 0;
  #low = 0;
  /** Entries move with every rumor, but the digest is read only every few seconds. Hashing waits until then. */
  readonly #moves = new Map<HubId, { readonly from: number; to: number }>();

  get value(): readonly [number, number] {
    this.#hashMoves();
    return [this.#high >>> 0, this.#low >>> 0];
  }

  /** Updates an origin's entry. A value of 0 means that the entry is absent. */
  moved(origin: HubId, before: number, after: number): void {
    const move = this.#moves.get(origin);
    if (move?.to === before) move.to = after;
    else {
      if (move || this.#moves.size === MAX_MOVES) this.#hashMoves();
      this.#moves.set(origin, { from: before, to: after });
    }
  }

  #hashMoves(): void {
    for (const [origin, { from, to }] of this.#moves) {
      this.#toggle(origin, from);
      this.#toggle(origin, to);
    }
    this.#moves.clear();
  }

  #toggle(origin: HubId, completeUpTo: number): void {
    if (completeUpTo === 0) return;
    const entry = `${origin}|${completeUpTo}`;
    this.#high ^= hash32(entry, SALT_HIGH);
    this.#low ^= hash32(entry, SALT_LOW);
  }
}
