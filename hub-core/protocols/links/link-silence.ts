/**
 * Detects links that stay open but drop all traffic. Soon after a request goes unanswered, messages take another route
 * (`isSilent`). The link is closed only later, because a busy or paused peer may still answer.
 */
import { delayOf } from "../../base/time/backoff.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import type { Message } from "../../base/wire/messages.ts";
import type { Link } from "./link.ts";

/** Message kinds that a live peer always answers immediately. */
const ANSWERED_AT_ONCE: ReadonlySet<Message["kind"]> = new Set([
  "ping",
  "raft-append",
  "raft-snapshot",
  "raft-vote",
  "raft-forward",
  "raft-read",
]);
/** Allowance for processing delay on busy machines. */
const MARGIN_MS: DurationMs = 250;
/** Round-trip time assumed for an unmeasured link, enough for any intercontinental path. */
const UNKNOWN_RTT_MS: DurationMs = 300;

/** Returns how long a request may go unanswered before the link counts as silent. */
export function silenceAfter(rttMs: DurationMs | undefined): DurationMs {
  return 2 * (rttMs ?? UNKNOWN_RTT_MS) + MARGIN_MS;
}

/** Records a message that is sent on the link. True for the first request since the peer's last message. */
export function asked(link: Link, { kind }: Message, now: Millis): boolean {
  if (link.askedAt !== null || !ANSWERED_AT_ONCE.has(kind)) return false;
  link.askedAt = now;
  return true;
}

export function isSilent(link: Link | undefined, rttMs: DurationMs | undefined, now: Millis): boolean {
  return typeof link?.askedAt === "number" && now - link.askedAt > silenceAfter(rttMs);
}

/** Closing a silent link doubles the timeout for that peer's next link. The total increase is capped at this value. */
const MOST_ADDED_MS: DurationMs = 30_000;
const FORGIVEN_AFTER_MS: DurationMs = 600_000;
const MAX_PEERS = 1_024;

export function longestReplyTimeout(leastMs: DurationMs): DurationMs {
  return leastMs + MOST_ADDED_MS;
}

/** How long a request may stay unanswered before its link is closed. */
export class ReplyTimeout {
  readonly #leastMs: DurationMs;
  readonly #closed = new Map<HubId, { readonly times: number; readonly at: Millis }>();

  /** `leastMs` must exceed the longest pause that the configuration allows a peer. */
  constructor(leastMs: DurationMs) {
    this.#leastMs = leastMs;
  }

  with(peer: HubId, rttMs: DurationMs | undefined, now: Millis): DurationMs {
    const least = this.#leastMs;
    const backoff = { firstMs: least, longestMs: longestReplyTimeout(least) };
    return delayOf(backoff, this.#timesClosed(peer, now)) + silenceAfter(rttMs);
  }

  closed(peer: HubId, now: Millis): void {
    const times = this.#timesClosed(peer, now) + 1;
    if (this.#closed.size >= MAX_PEERS) this.#closed.clear();
    this.#closed.set(peer, { times, at: now });
  }

  #timesClosed(peer: HubId, now: Millis): number {
    const last = this.#closed.get(peer);
    return last && now - last.at < FORGIVEN_AFTER_MS ? last.times : 0;
  }
}
