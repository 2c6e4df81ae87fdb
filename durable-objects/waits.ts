/** Estimates how long a call has waited in the platform's queue, and when its caller gives up. The caller's clock may differ. */

import { BoundedMap } from "../hub-core/base/bounded-map.ts";
import { isShed } from "../hub-core/base/load/priorities.ts";
import type { Reply } from "../hub-core/base/problem.ts";
import type { DurationMs, Millis } from "../hub-core/base/types.ts";

export interface Wait {
  readonly since: Millis;
  readonly deadline: Millis;
}

/** Travels beside the requests of a call, and not in them, because a hub compares all fields of a repeated write. */
export interface CallTimes {
  /** Names the isolate whose clock the times come from. */
  readonly sender: string;
  readonly sentAt: Millis;
  /** One for each request. */
  readonly waits: readonly (Wait | undefined)[];
}

let isolate: string | undefined;

export function timesOf(waits: CallTimes["waits"]): CallTimes {
  // The platform allows no randomness while a module loads.
  isolate ??= crypto.randomUUID().slice(0, 8);
  return { sender: isolate, sentAt: Date.now(), waits };
}

type TimedReply = Reply & { readonly delayMs?: DurationMs };

/** Tells the sender of a refused request how late the hub took it to be. */
export function withDelay(reply: Reply, { delayMs }: Arrival): TimedReply {
  return delayMs > 0 && isShed(reply) ? { ...reply, delayMs } : reply;
}

/**
 * A delay that is longer than the whole call shows that one of the two clocks has stepped. The hub would refuse this isolate
 * for a hundred times the step, so the isolate takes a new name.
 */
export function checkDelay({ sender, sentAt }: CallTimes, reply: TimedReply): Reply {
  if (reply.delayMs === undefined) return reply;
  const { delayMs, ...refusal } = reply;
  if (sender === isolate && delayMs > Date.now() - sentAt) isolate = undefined;
  return refusal;
}

export interface Arrival {
  readonly delayMs: DurationMs;
  /** By the hub's clock. */
  readonly waits: CallTimes["waits"];
}

const MAX_SENDERS = 4_096;
/** Lets an estimate follow a clock that drifts, or a path that has become longer. */
const DRIFT = 0.01;

/** The fastest call of a sender is taken as one that did not wait, like LEDBAT's base delay (RFC 6817 §2.4). */
export class SenderClocks {
  /** Least recently seen first. */
  readonly #offsets = new BoundedMap<string, { readonly ms: DurationMs; readonly at: Millis }>(MAX_SENDERS);

  arrived({ sender, sentAt, waits }: CallTimes, now: Millis): Arrival {
    const known = this.#offsets.get(sender);
    const limit = known ? known.ms + Math.abs(now - known.at) * DRIFT : Number.POSITIVE_INFINITY;
    // One call across a step of a clock must not make all later ones look late.
    const ms = Math.max(0, Math.min(limit, now - sentAt));
    this.#offsets.renew(sender, { ms, at: now });
    const shift = Math.min(ms, now - sentAt);
    return {
      delayMs: now - sentAt - shift,
      waits: waits.map((wait) => wait && { since: wait.since + shift, deadline: wait.deadline + shift }),
    };
  }
}
