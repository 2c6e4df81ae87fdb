/** Shows for how long an endpoint's requests have kept waiting. A busy endpoint's recent samples are too few for that. */
import { BoundedMap } from "../../base/bounded-map.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { isFile } from "../traffic/kinds.ts";
import { type Sample, WAITING_MARKS_MS } from "../traffic/samples.ts";

/** A request from the last second of a pause is not late, so a whole slot without late ones separates two pauses. */
const SLOT_MS: DurationMs = 500;
const MAX_SLOTS = 16;
/** A minor route whose requests always wait seldom reaches both limits. */
const LEAST = { waits: 2, share: 1 / 3 };

/** A wait may be reported while it lasts, at its end, or both. The larger of the two counts has each wait only once. */
interface Slot {
  lastingWaits: number;
  endedWaits: number;
  /** Requests that have not waited. Files are left out, because they may stay quick while all pages wait. */
  prompt: number;
}

const emptySlot = (): Slot => ({ lastingWaits: 0, endedWaits: 0, prompt: 0 });
const indexOf = (at: Millis): number => Math.floor(at / SLOT_MS);

export class WaitTimeline {
  /** By the start of the requests, because their reports arrive in another order. */
  readonly #slots = new BoundedMap<number, Slot>(MAX_SLOTS);

  static merged(all: readonly WaitTimeline[]): WaitTimeline {
    const merged = new WaitTimeline();
    for (const [index, slot] of all.flatMap((each) => [...each.#slots]).sort(([a], [b]) => a - b)) {
      const sum = merged.#slots.getOrInsertComputed(index, emptySlot);
      sum.lastingWaits += slot.lastingWaits;
      sum.endedWaits += slot.endedWaits;
      sum.prompt += slot.prompt;
    }
    return merged;
  }

  add({ at, ms, kind, result }: Pick<Sample, "at" | "ms" | "kind" | "result">, isWait: boolean): void {
    const isReportedAgain = result === "waiting" && ms >= WAITING_MARKS_MS[0];
    if (isReportedAgain || (!isWait && isFile(kind))) return;
    const slot = this.#slots.getOrInsertComputed(indexOf(at), emptySlot);
    if (!isWait) slot.prompt += 1;
    else if (result === "waiting") slot.lastingWaits += 1;
    else slot.endedWaits += 1;
  }

  /** The time since which requests had certainly kept waiting when one began `at`. */
  waitingSince(at: Millis): Millis {
    let index = indexOf(at);
    while (this.#hasWaits(index) && this.#hasWaits(index - 1)) index -= 1;
    return Math.min(at, (index + 1) * SLOT_MS);
  }

  /** How many requests from around `at` have not waited. It is 0 if many others have. */
  promptAround(at: Millis): number {
    return this.#hasWaits(indexOf(at)) ? 0 : (this.#slots.get(indexOf(at))?.prompt ?? 0);
  }

  #hasWaits(index: number): boolean {
    const { lastingWaits, endedWaits, prompt } = this.#slots.get(index) ?? emptySlot();
    const waits = Math.max(lastingWaits, endedWaits);
    return waits >= Math.max(LEAST.waits, LEAST.share * (waits + prompt));
  }
}
