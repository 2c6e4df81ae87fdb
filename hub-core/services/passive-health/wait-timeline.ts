/** Shows for how long an endpoint's requests have kept waiting. A busy endpoint's recent samples are too few for that. */
import { BoundedMap } from "../../base/bounded-map.ts";
import type { DurationMs, Millis } from "../../base/types.ts";

/** No late request begins in the last second of a pause, so at least one slot separates two pauses. */
const SLOT_MS: DurationMs = 500;
const MAX_SLOTS = 16;
/** A minor route whose requests always wait stays below this share, although each of them is reported several times. */
const LEAST_SHARE = 1 / 3;

interface Slot {
  readonly samples: number;
  readonly waits: number;
}

export class WaitTimeline {
  /** By the start of the requests, because their reports arrive in another order. */
  readonly #slots = new BoundedMap<number, Slot>(MAX_SLOTS);

  static merged(all: readonly WaitTimeline[]): WaitTimeline {
    const merged = new WaitTimeline();
    const slots = all.flatMap((each) => [...each.#slots]).sort(([a], [b]) => a - b);
    for (const [index, slot] of slots) merged.#count(index, slot);
    return merged;
  }

  add(at: Millis, isWait: boolean): void {
    this.#count(Math.floor(at / SLOT_MS), { samples: 1, waits: Number(isWait) });
  }

  /** The time since which requests had certainly kept waiting when one began `at`. */
  waitingSince(at: Millis): Millis {
    let index = Math.floor(at / SLOT_MS);
    while (this.#hasWaits(index) && this.#hasWaits(index - 1)) index -= 1;
    return Math.min(at, (index + 1) * SLOT_MS);
  }

  /** The number of other samples from around `at`, or 0 if requests kept waiting then. */
  servedAround(at: Millis): number {
    const index = Math.floor(at / SLOT_MS);
    const slot = this.#slots.get(index);
    return !slot || this.#hasWaits(index) ? 0 : slot.samples - slot.waits;
  }

  #hasWaits(index: number): boolean {
    const slot = this.#slots.get(index);
    return slot !== undefined && slot.waits >= LEAST_SHARE * slot.samples;
  }

  #count(index: number, { samples, waits }: Slot): void {
    const known = this.#slots.get(index);
    this.#slots.set(index, { samples: samples + (known?.samples ?? 0), waits: waits + (known?.waits ?? 0) });
  }
}
