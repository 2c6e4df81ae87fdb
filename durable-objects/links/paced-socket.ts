/**
 * Sends a link's frames in no more WebSocket messages than the peer can read (LOAD-12).
 *
 * workerd reads one message from each socket, and then lets all other work of the isolate run. A hub that has just
 * started may need a third of a second for such a turn. A leader sends dozens of frames in that time, so its link would
 * fall behind for as long as the hub is slow. The size of a message hardly matters. The sender therefore lets only a
 * window of messages be unread, and joins further frames into one message.
 */
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import { packBatch, unpackBatch } from "./batch.ts";
import type { Socket } from "./socket-table.ts";

/** The value of `x-mpreg-link` with which a dial offers pacing, and its response accepts it. */
export const PACED = "paced";

/** Flags, which take the place of a batch's number. A receipt needs no state, so a hub can send it after hibernation. */
const WANTS_RECEIPT = 1;
const IS_RECEIPT = 2;

/** The peer of a new link has often just started. */
export const FIRST_WINDOW = 2;
/** A prompt peer gets at least this window, so that receipts add at most a sixteenth to the billed messages. */
export const PROMPT_WINDOW = 16;
const LARGEST_WINDOW = 1_024;
/** A receipt that takes this much longer than the fastest one has waited behind unread messages. */
const LATE_MS: DurationMs = 100;
/** Counts as the fastest receipt until there is a faster one, because the first ones may all be late. */
const LONGEST_ROUND_TRIP_MS: DurationMs = 400;
/** Frames of this total size are sent without a receipt, which bounds the memory and the size of a message. */
export const MAX_HELD_BYTES = 262_144;

export class PacedSocket implements Socket {
  readonly #socket: Socket;
  readonly #now: () => Millis;
  #held: Uint8Array[] = [];
  #heldBytes = 0;
  #window = FIRST_WINDOW;
  /** Messages with frames since the last request for a receipt, including that request. */
  #sent = 0;
  #askedAt: Millis | null = null;
  #fastestMs = LONGEST_ROUND_TRIP_MS;

  constructor(socket: Socket, now: () => Millis) {
    this.#socket = socket;
    this.#now = now;
  }

  send(frame: Uint8Array): void {
    this.#held.push(frame);
    this.#heldBytes += frame.length;
    if (this.#hasRoom || this.#heldBytes >= MAX_HELD_BYTES) this.#flush(0);
  }

  /** Returns the frames of a message, or null if it is malformed. */
  receive(message: ArrayBuffer): readonly Uint8Array[] | null {
    const batch = unpackBatch(message);
    if (!batch) return null;
    if (batch.number & IS_RECEIPT) this.#confirmed();
    if (batch.number & WANTS_RECEIPT) this.#flushQuietly(IS_RECEIPT);
    else if (this.#held.length > 0 && this.#hasRoom) this.#flushQuietly(0);
    return batch.frames;
  }

  close(code: number, reason: string): void {
    // The last frame is usually a goodbye.
    if (this.#held.length > 0) this.#flushQuietly(0);
    this.#socket.close(code, reason);
  }

  get #hasRoom(): boolean {
    return this.#askedAt === null || this.#sent < this.#window;
  }

  #confirmed(): void {
    if (this.#askedAt === null) return;
    const tookMs = Math.abs(this.#now() - this.#askedAt);
    this.#askedAt = null;
    this.#fastestMs = Math.min(this.#fastestMs, tookMs);
    const wanted = this.#held.length > 0 ? LARGEST_WINDOW : Math.max(this.#window, PROMPT_WINDOW);
    const isLate = tookMs > this.#fastestMs + LATE_MS;
    this.#window = isLate ? Math.ceil(this.#window / 4) : Math.min(2 * this.#window, wanted);
  }

  #flushQuietly(flags: number): void {
    try {
      this.#flush(flags);
    } catch {
      // The socket is closing, and no receipt will come. The next frame must reach it, so that `send` throws.
      this.#askedAt = null;
    }
  }

  #flush(flags: number): void {
    const frames = this.#held;
    this.#held = [];
    this.#heldBytes = 0;
    // An empty receipt asks for none, or two hubs would exchange receipts for ever.
    const asks = frames.length > 0 && this.#askedAt === null && this.#sent >= this.#window;
    if (asks) {
      this.#askedAt = this.#now();
      this.#sent = 0;
    }
    if (frames.length > 0) this.#sent += 1;
    this.#socket.send(packBatch({ number: asks ? flags | WANTS_RECEIPT : flags, frames }));
  }
}
