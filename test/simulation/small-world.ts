/**
 * The simulator's clock and transit, for unit tests that run a few state machines. A subclass builds the machines and
 * plays the layers below them.
 */
import type { DurationMs, HubId, Millis } from "../../hub-core/base/types.ts";
import { decode, encode } from "../../hub-core/base/wire/codec.ts";
import { type Message, message as messageCodec } from "../../hub-core/base/wire/messages.ts";
import type { RecordKind } from "../../hub-core/base/wire/record-kind.ts";
import { NEWEST_VERSION } from "../../hub-core/base/wire/versions.ts";
import { VirtualClock } from "./clock/virtual-clock.ts";
import { Transit } from "./network/transit.ts";

export interface NetworkConditions<Party = HubId> {
  /** The delay in one direction. Frames overtake each other if it varies. */
  delay(from: Party, to: Party): DurationMs;
  lost?(from: Party, to: Party): boolean;
  duplicated?(from: Party, to: Party): boolean;
}

/** A machine that is asked for its deadline before each action, because a test may call it at any time. */
export interface Sleeper {
  readonly id: HubId;
  nextDeadline(): Millis;
  tick(): void;
}

/** Detects a busy loop, in which a deadline stays due without time advancing. */
const MAX_ACTIONS_PER_INSTANT = 500_000;

export class SmallWorld<Party = HubId> {
  readonly network: Transit<Party>;
  protected readonly clock: VirtualClock;
  /** Scheduled actions come before a deadline of the same time, and equal deadlines run in this order. */
  protected readonly sleepers: Sleeper[] = [];

  constructor(start: Millis, conditions: NetworkConditions<Party>) {
    this.clock = new VirtualClock(start);
    this.network = new Transit(this.clock, {
      lost: (from, to) => conditions.lost?.(from, to) ?? false,
      arrivesAt: (from, to) => this.now + conditions.delay(from, to),
      duplicated: (from, to) => conditions.duplicated?.(from, to) ?? false,
    });
  }

  get now(): Millis {
    return this.clock.now;
  }

  /** Runs nothing. What has become overdue runs next, in its order. */
  set now(time: Millis) {
    this.clock.jumpTo(time);
  }

  run(ms: DurationMs): void {
    this.runUntil(() => false, ms);
  }

  /** Stops after the action that makes `isDone` true, or else after `limitMs`. Returns whether it is true. */
  runUntil(isDone: () => boolean, limitMs: DurationMs): boolean {
    const end = this.now + limitMs;
    let actions = 0;
    while (!isDone()) {
      const { at, sleeper } = this.upcoming();
      if (at > end) {
        this.now = end;
        return isDone();
      }
      actions = at > this.now ? 0 : actions + 1;
      if (actions > MAX_ACTIONS_PER_INSTANT) throw new Error(`busy at ${this.now}: ${sleeper?.id ?? "no timer"}`);
      this.now = Math.max(this.now, at);
      if (sleeper) sleeper.tick();
      else this.clock.runNext();
    }
    return true;
  }

  /** The time of the next action, and its machine if the action is a deadline. */
  protected upcoming(): { readonly at: Millis; readonly sleeper: Sleeper | null } {
    let at = this.clock.nextAt;
    let sleeper: Sleeper | null = null;
    for (const each of this.sleepers) {
      const deadline = each.nextDeadline();
      if (deadline >= at) continue;
      at = deadline;
      sleeper = each;
    }
    return { at, sleeper };
  }
}

export function encodeMessage(message: Message): Uint8Array {
  return encode(messageCodec, message, NEWEST_VERSION);
}

/** Throws if the bytes are unreadable, because no small world damages a frame. */
export function decodeMessage(bytes: Uint8Array, records?: readonly RecordKind[]): Message {
  const message = decode(messageCodec, bytes, NEWEST_VERSION, records);
  if (message instanceof Error) throw message;
  return message;
}
