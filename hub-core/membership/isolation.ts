/**
 * Detects that this hub lost all its links at once. It then assumes that it is isolated, not that the other hubs have
 * failed.
 */
import type { DurationMs, Millis } from "../common/types.ts";

const AT_ONCE_MS: DurationMs = 1_000;

export class Isolation {
  #closures: Millis[] = [];
  #doubting = false;

  get doubting(): boolean {
    return this.#doubting;
  }

  /** Records an unexpected link closure. Returns true if this hub has just become isolated. */
  closed(linksLeft: number, groupSize: number, now: Millis): boolean {
    this.#closures = [...this.#closures.filter((at) => now - at <= AT_ONCE_MS), now].slice(-2);
    const begins = !this.#doubting && linksLeft === 0 && groupSize > 2 && this.#closures.length >= 2;
    if (begins) this.#doubting = true;
    return begins;
  }

  /** Records a new link. Returns true if this hub was isolated until now. */
  linked(): boolean {
    const ends = this.#doubting;
    this.#doubting = false;
    this.#closures = [];
    return ends;
  }
}
