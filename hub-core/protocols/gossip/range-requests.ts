/**
 * The ranges of origin logs that anti-entropy still has to send to one peer. The rumors stay in the store until flow
 * control lets them be sent.
 */
import type { HubId } from "../../base/types.ts";

interface Progress {
  after: number;
  /** The sent ranges complete the peer's copy up to here. That is below `after` if ours had a gap. */
  upTo: number;
  /** Number of the message that carried the end of the range, or null while more remains. */
  completedBy: number | null;
}

export interface RangeRequest {
  readonly origin: HubId;
  readonly after: number;
}

/** Maximum number of origins with a pending range. The next anti-entropy round picks up the rest. */
export const MAX_RANGES = 1_024;
/** No record follows this number, so a request for those cancels an earlier request. */
export const NOTHING_MORE = Number.MAX_SAFE_INTEGER;

export class RangeRequests {
  readonly #byOrigin = new Map<HubId, Progress>();

  get size(): number {
    return this.#byOrigin.size;
  }

  /**
   * Queues a range, without the part that is on its way. Our copy of the log is complete up to `completeTo`. Returns false
   * if the table is full.
   */
  add(origin: HubId, wantedAfter: number, completeTo: number): boolean {
    const pending = this.#byOrigin.get(origin);
    if (pending && wantedAfter < pending.after && completeTo <= pending.upTo) return true;
    if (!pending && this.#byOrigin.size >= MAX_RANGES) return false;
    const after = Math.max(wantedAfter, pending?.upTo ?? 0);
    this.#byOrigin.set(origin, { after, upTo: after, completedBy: null });
    return true;
  }

  next(): RangeRequest | undefined {
    for (const [origin, { after, completedBy }] of this.#byOrigin) if (completedBy === null) return { origin, after };
    return undefined;
  }

  /** Records that message number `message` carried the records up to `next`. */
  sent(origin: HubId, { upTo, next, more }: { upTo: number; next: number; more: boolean }, message: number): void {
    const progress = this.#byOrigin.get(origin);
    if (!progress) return;
    if (progress.upTo === progress.after) progress.upTo = Math.max(progress.upTo, upTo);
    progress.after = next;
    if (!more) progress.completedBy = message;
  }

  abandon(origin: HubId): void {
    this.#byOrigin.delete(origin);
  }

  acknowledged(upTo: number): void {
    for (const [origin, { completedBy }] of this.#byOrigin) {
      if (completedBy !== null && completedBy <= upTo) this.#byOrigin.delete(origin);
    }
  }
}
