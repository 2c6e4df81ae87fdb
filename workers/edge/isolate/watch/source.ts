/** The interface of a watch's event sources. Strong keys are one source, and the catalog is another. */
import type { Reply } from "../../../../hub-core/base/problem.ts";
import type { WatchStatus } from "../../../../lib/watch-status.ts";

/**
 * A batch ends with the event that exceeds this size. The next batch is built only after the client has read the
 * previous one, which bounds the memory per slow client. A client that falls behind the history gets 410 `compacted`.
 */
export const MAX_BATCH_BYTES = 32_768;
/** The wait after a hub has refused a poll because of its load. */
export const OVERLOAD_PAUSE_MS = 1_000;
const BACKLOG_MS = 3_000;

/**
 * A source ends its stream after this many polls, and the client reconnects. A stream has up to two sources, a poll that
 * waits on a socket takes two subrequests, and the free plan allows 1,000.
 */
export function maxPolls({ avoidsOpenCalls }: { readonly avoidsOpenCalls: boolean }): number {
  return avoidsOpenCalls ? 225 : 450;
}

/** Under steady writes there is always a next batch, so a watch is behind only once a backlog has lasted. */
export class Backlog {
  #since: number | null = Number.NEGATIVE_INFINITY;

  note(hasMore: boolean): void {
    this.#since = hasMore ? (this.#since ?? Date.now()) : null;
  }

  /** The watch is behind until the backlog is next empty. */
  reset(): void {
    this.#since = Number.NEGATIVE_INFINITY;
  }

  get isLasting(): boolean {
    return this.#since !== null && Date.now() - this.#since > BACKLOG_MS;
  }
}

export interface WatchEvent {
  readonly event: string;
  /** The payload as JSON text. */
  readonly data: string;
  /** The strong key that a `state` event is about. */
  readonly key?: string;
  /** The resume position after this event. Null if more events of the same version follow. */
  readonly position: string | null;
}

export interface EventBatch {
  /** The events, oldest first. */
  readonly told: readonly WatchEvent[];
  /** The position up to which all events have been delivered. */
  readonly position: string;
}

export interface Source {
  /** The client's position before the first batch. */
  readonly from: string;
  /** The events that were available when the watch started. */
  readonly first: EventBatch;
  /** Why the client is not current after the latest batch, if it is not. */
  lag(): WatchStatus["reason"];
  /** Waits for the next batch, which is empty after a timeout. Null ends the stream, and the client reconnects. */
  next(): Promise<Reply<EventBatch> | null>;
  /** Makes a waiting `next` return early, because the client is gone. */
  cancel(): void;
}
