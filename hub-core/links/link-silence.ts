/**
 * Links that lose what is sent on them although both ends hold them open. Messages for the peer take another route soon after a
 * request stays unanswered (`isSilent`). The link itself is closed later (`Patience`), because a busy or paused peer may still answer.
 */
import type { DurationMs, HubId, Millis } from "../common/types.ts";
import type { Message } from "../wire/messages.ts";
import type { Link } from "./link.ts";

/** Who gets one of these says something at once, be it no. */
const ANSWERED_AT_ONCE: ReadonlySet<Message["kind"]> = new Set([
  "ping",
  "raft-append",
  "raft-snapshot",
  "raft-vote",
  "raft-forward",
  "raft-read",
]);
/** What busy machines add to two round trips. */
const MARGIN_MS: DurationMs = 250;
/** Of a link that no probe has measured yet: to the other side of the planet. */
const UNKNOWN_RTT_MS: DurationMs = 300;

/** How long a question may be open on a link over which nothing is heard. */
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

/** Each closed link doubles the patience with the next one to the same peer, by at most this much in all. */
const MOST_ADDED_MS: DurationMs = 30_000;
const FORGIVEN_AFTER_MS: DurationMs = 600_000;
const MAX_PEERS = 1_024;

export function longestPatience(leastMs: DurationMs): DurationMs {
  return leastMs + MOST_ADDED_MS;
}

/** How long a request may stay unanswered before its link is closed. */
export class Patience {
  readonly #leastMs: DurationMs;
  readonly #closed = new Map<HubId, { readonly times: number; readonly at: Millis }>();

  /** `leastMs` must exceed the longest pause that the configuration allows a peer. */
  constructor(leastMs: DurationMs) {
    this.#leastMs = leastMs;
  }

  with(peer: HubId, rttMs: DurationMs | undefined, now: Millis): DurationMs {
    const least = this.#leastMs;
    return Math.min(least * 2 ** this.#timesClosed(peer, now), longestPatience(least)) + silenceAfter(rttMs);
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
