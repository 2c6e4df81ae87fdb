/**
 * The ranges of origin logs that anti-entropy still has to send to one peer. The rumors stay in the store until flow
 * control lets them be sent.
 */
import type { HubId } from "../../base/types.ts";

interface Progress {
  after: number;
  /** Number of the message that carried the end of the range, or null while more remains. */
  completedBy: number | null;
}

export interface RangeRequest {
  readonly origin: HubId;
  readonly after: number;
}

/** Maximum number of origins with a pending range. The next anti-entropy round picks up the rest. */
export const MAX_RANGES = 1_024;

export class RangeRequests {
  readonly #byOrigin = new Map<HubId, Progress>();

  get size(): number {
    return this.#byOrigin.size;
  }

  /** Queues a range unless a part of it is on its way. Returns false if the table is full. */
  add(origin: HubId, after: number): boolean {
    const pending = this.#byOrigin.get(origin);
    if (pending && after < pending.after) return true;
    if (!pending && this.#byOrigin.size >= MAX_RANGES) return false;
    this.#byOrigin.set(origin, { after, completedBy: null });
    return true;
  }

  next(): RangeRequest | undefined {
    for (const [origin, { after, completedBy }] of this.#byOrigin) if (completedBy === null) return { origin, after };
    return undefined;
  }

  /** Records that message number `message` carried the range up to `upTo`. */
  sent(origin: HubId, upTo: number, more: boolean, message: number): void {
    const progress = this.#byOrigin.get(origin);
    if (!progress) return;
    progress.after = upTo;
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
