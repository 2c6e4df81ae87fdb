/**
 * Flow control for the output of sessions. The runtime buffers every frame that a client has not read, so a large
 * answer is built only when its session and the hub have room for it.
 */

import type { DurationMs } from "../../hub-core/base/types.ts";
import { ACK_AFTER_LENGTH, WINDOW_LENGTH } from "../../lib/session-protocol.ts";

/** Output that all sessions of a hub may have in addition to the length that each need not acknowledge yet. */
export const SHARED_LENGTH = 4 * WINDOW_LENGTH;
const CHECK_EVERY_MS: DurationMs = 1_000;
/** A session is closed after this many checks without an ack, if its own answers wait or those of other sessions. */
const OWN_PATIENCE = 60;
const SHARED_PATIENCE = 5;

/** The output of all sessions of a hub. */
export class SharedOutput {
  #length = 0;
  /** The windows that use a part of the shared length. */
  readonly #using = new Set<OutputWindow>();
  /** The windows with waiting answers, in the order of their next turn. */
  readonly #waiting = new Set<OutputWindow>();
  #timer: ReturnType<typeof setTimeout> | undefined;

  get hasRoom(): boolean {
    return this.#length < SHARED_LENGTH;
  }

  /** Small answers do not wait, so they can take the output beyond the limit. */
  get isOverfull(): boolean {
    return this.#length >= 2 * SHARED_LENGTH;
  }

  resize(window: OutputWindow, from: number, to: number): void {
    this.#length += to - from;
    if (to > 0) this.#using.add(window);
    else this.#using.delete(window);
  }

  enqueue(window: OutputWindow): void {
    this.#waiting.add(window);
    this.#timer ??= setTimeout(() => this.#check(), CHECK_EVERY_MS);
  }

  /** Gives room to one answer of each window in turn. A window that is added again comes up again in the same loop. */
  distribute(): void {
    for (const window of this.#waiting) {
      if (window.isWaiting && !window.grantNext()) continue;
      this.#waiting.delete(window);
      if (window.isWaiting) this.#waiting.add(window);
    }
  }

  #check(): void {
    for (const window of [...this.#using]) {
      const isInTheWay = !this.hasRoom && window.unacknowledged > ACK_AFTER_LENGTH;
      const isLate = window.countSilence() >= (isInTheWay ? SHARED_PATIENCE : OWN_PATIENCE);
      if (isLate && (window.isWaiting || !this.hasRoom)) window.stalled();
    }
    this.#timer = this.#waiting.size > 0 ? setTimeout(() => this.#check(), CHECK_EVERY_MS) : undefined;
  }
}

interface Waiting {
  readonly length: number;
  readonly granted: () => void;
}

/** The output of one session. */
export class OutputWindow {
  readonly stalled: () => void;
  readonly #shared: SharedOutput;
  /** Waiting answers in order, by their request. */
  readonly #waiting = new Map<object, Waiting>();
  #unacknowledged = 0;
  #reserved = 0;
  #silentChecks = 0;

  /** `stalled` must close the session. */
  constructor(shared: SharedOutput, stalled: () => void) {
    this.#shared = shared;
    this.stalled = stalled;
  }

  get unacknowledged(): number {
    return this.#unacknowledged;
  }

  get isWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** True if even small answers must not be added. */
  get isOverfull(): boolean {
    const unacknowledged = this.#unacknowledged;
    return unacknowledged > 2 * WINDOW_LENGTH || (unacknowledged > ACK_AFTER_LENGTH && this.#shared.isOverfull);
  }

  /** Reserves room for an answer, or returns false if it has to wait. */
  reserve(length: number): boolean {
    if (this.isWaiting || !this.#hasRoomFor(length)) return false;
    this.#change(0, length);
    return true;
  }

  /** Calls `granted` when the room is reserved. */
  wait(request: object, length: number, granted: () => void): void {
    this.#waiting.set(request, { length, granted });
    this.#shared.enqueue(this);
  }

  stopWaiting(request: object): void {
    this.#waiting.delete(request);
    this.#shared.distribute();
  }

  release(length: number): void {
    this.#change(0, -length);
    this.#shared.distribute();
  }

  sent(length: number): void {
    this.#change(length, 0);
  }

  acknowledged(length: number): void {
    if (length > 0) this.#silentChecks = 0;
    // Clamp at zero, because hibernation resets the count and the client may still acknowledge earlier output.
    this.#change(-Math.min(length, this.#unacknowledged), 0);
    this.#shared.distribute();
  }

  grantNext(): boolean {
    const [next] = this.#waiting;
    if (next === undefined || !this.#hasRoomFor(next[1].length)) return false;
    const [request, { length, granted }] = next;
    this.#waiting.delete(request);
    this.#change(0, length);
    granted();
    return true;
  }

  /** Returns the number of checks since the last ack. */
  countSilence(): number {
    this.#silentChecks += 1;
    return this.#silentChecks;
  }

  #hasRoomFor(length: number): boolean {
    const used = this.#unacknowledged + this.#reserved;
    return used + length <= ACK_AFTER_LENGTH || (used < WINDOW_LENGTH && this.#shared.hasRoom);
  }

  #change(unacknowledged: number, reserved: number): void {
    const before = this.#sharedPart();
    this.#unacknowledged += unacknowledged;
    this.#reserved += reserved;
    const after = this.#sharedPart();
    if (after === 0) this.#silentChecks = 0;
    if (after !== before) this.#shared.resize(this, before, after);
  }

  #sharedPart(): number {
    return Math.max(0, this.#unacknowledged + this.#reserved - ACK_AFTER_LENGTH);
  }
}
