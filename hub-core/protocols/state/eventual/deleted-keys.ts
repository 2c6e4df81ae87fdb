/**
 * The tombstones of deleted keys. A hub confirms a tombstone once every contribution that it holds contains it. When
 * all hubs have done so, no contribution is left that could resurrect the key (STATE-20).
 */
import type { Context } from "../../../base/machine/outbox.ts";
import type { Settled, TombstoneHolder } from "../../../base/machine/tombstones.ts";
import type { Millis } from "../../../base/types.ts";
import { millisOf } from "../clocks/hybrid-logical-clock.ts";
import { covers } from "../types/key-state.ts";
import { type EventualKey, joinSources } from "./eventual-key.ts";
import type { KeyTable } from "./key-table.ts";
import type { EventualOptions } from "./options.ts";

export class DeletedKeys implements TombstoneHolder {
  readonly #options: EventualOptions;
  readonly #table: KeyTable;
  readonly #review: (key: string, now: Millis) => void;

  /** `review` is called for each key that can be collected. */
  constructor(options: EventualOptions, table: KeyTable, review: (key: string, now: Millis) => void) {
    this.#options = options;
    this.#table = table;
    this.#review = review;
  }

  get size(): number {
    return this.#all().length;
  }

  get hasTombstones(): boolean {
    for (const { isDead } of this.#table.all()) if (isDead) return true;
    return false;
  }

  /** Their space is what the live keys leave of `state.max_keys`. */
  get isCrowded(): boolean {
    const { size } = this;
    return size > 0 && size >= this.#options.config.state.maxKeys - this.#table.size;
  }

  *settled(now: Millis): Iterable<Settled> {
    const { isCrowded } = this;
    const { maxClockSkewMs } = this.#options.config.state;
    for (const key of this.#all().filter(isSettled)) {
      // A new write to a forgotten key gets a lower timestamp, which a leftover copy of this tombstone would cover.
      const isAhead = millisOf(key.state.context.newest) - now > maxClockSkewMs;
      yield { fingerprint: key.fingerprint, isRipe: isCrowded || !isAhead };
    }
  }

  collect({ now }: Context): void {
    for (const key of this.#all()) if (this.isConfirmed(key)) this.#review(key.key, now);
  }

  isConfirmed(key: EventualKey): boolean {
    return key.isDead && this.#options.confirmer.isConfirmed({ fingerprint: key.fingerprint }) && isSettled(key);
  }

  #all(): EventualKey[] {
    return [...this.#table.all()].filter(({ isDead }) => isDead);
  }
}

/** True if every contribution held here contains the full tombstone. */
function isSettled(key: EventualKey): boolean {
  for (const source of key.sources) if (!covers(joinSources([source]), key.state)) return false;
  return true;
}
