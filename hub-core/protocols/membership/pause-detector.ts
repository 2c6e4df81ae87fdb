/** Detects that this hub was paused (frozen, evicted or starved of CPU). */
import type { DurationMs, Millis } from "../../base/types.ts";

/** A hub counts as paused if it misses its deadline by more than this, and by more than two probe intervals. */
const PAUSE_MS: DurationMs = 1_000;

export class PauseDetector {
  readonly #toleratedMs: DurationMs;
  /** The deadline at which this hub expects to run next. */
  #dueAt: Millis = Number.POSITIVE_INFINITY;

  #pausedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(probeIntervalMs: DurationMs) {
    this.#toleratedMs = Math.max(PAUSE_MS, 2 * probeIntervalMs);
  }

  /** When a pause was last detected, or -Infinity if there was none since the start. */
  get pausedAt(): Millis {
    return this.#pausedAt;
  }

  /** Returns the length of the pause that just ended, or 0 if the hub is on time. */
  gapMs(now: Millis): DurationMs {
    const late = now - this.#dueAt;
    if (late <= this.#toleratedMs) return 0;
    this.#dueAt = now;
    this.#pausedAt = now;
    return late;
  }

  /** Sets the next deadline. A past deadline is clamped to `now`, so that one pause is not detected twice. */
  due(at: Millis, now: Millis): void {
    this.#dueAt = Math.max(now, at);
  }
}
