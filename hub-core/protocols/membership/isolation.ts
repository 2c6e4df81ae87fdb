/**
 * Detects that this hub lost all its links at once. It then assumes that it is isolated, not that the other hubs have
 * failed.
 */
import type { DurationMs, Millis } from "../../base/types.ts";

const AT_ONCE_MS: DurationMs = 1_000;

export class Isolation {
  #closures: Millis[] = [];
  #isolated = false;

  get isolated(): boolean {
    return this.#isolated;
  }

  /** Records an unexpected link closure. Returns true if this hub has just become isolated. */
  closed(linksLeft: number, groupSize: number, now: Millis): boolean {
    this.#closures = [...this.#closures.filter((at) => now - at <= AT_ONCE_MS), now].slice(-2);
    const begins = !this.#isolated && linksLeft === 0 && groupSize > 2 && this.#closures.length >= 2;
    if (begins) this.#isolated = true;
    return begins;
  }

  /** Records a new link. Returns true if this hub was isolated until now. */
  linked(): boolean {
    const ends = this.#isolated;
    this.#isolated = false;
    this.#closures = [];
    return ends;
  }
}
