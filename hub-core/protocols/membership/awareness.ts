/**
 * Lifeguard's local health multiplier (Dadgar 2018 §IV-A). A hub that misses many responses assumes that it is slow
 * itself, and waits longer before it suspects others.
 */

/** The worst score, as in memberlist. A score of 0 means healthy. */
export const AWARENESS_MAX = 8;

export class Awareness {
  #score = 0;

  get score(): number {
    return this.#score;
  }

  /** Adjusts the score. `delta` is positive for signs that this hub is slow, and negative for an answered probe. */
  apply(delta: number): void {
    this.#score = Math.min(AWARENESS_MAX, Math.max(0, this.#score + delta));
  }

  /** The factor applied to probe timeouts and intervals. */
  get multiplier(): number {
    return this.#score + 1;
  }
}
