/**
 * Chooses how long gossip waits to batch messages (GOSSIP-34). A frame costs its receiver far more than one more rumor in
 * it. Occasional rumors therefore leave immediately, and a steady stream leaves in batches.
 */
import type { Beat } from "../common/beat.ts";
import type { DurationMs, Millis } from "../common/types.ts";
import type { GossipConfig } from "../config/hub-config.ts";
import type { Priority } from "../wire/catalog.ts";

/**
 * A leaky bucket detects busy gossip. Its level rises by one when new rumors appear, and falls by one per `LEAK_MS`.
 */
const LEAK_MS: DurationMs = 250;
const BUSY_LEVEL = 12;
const MAX_LEVEL = 20;

/** Urgent rumors never wait, because a route must reflect a registration or drain at once (ROUTE-51). */
const BUSY_PUSH_MS: Readonly<Record<Priority, DurationMs>> = { urgent: 0, normal: 80, bulk: 160 };

/**
 * Announcements are delayed by this multiple of `coalesceMs`. Most rumors reach the peer in that time and need no
 * announcement.
 */
const ANNOUNCE_FACTOR = 8;
const MIN_ANNOUNCE_MS: DurationMs = 10;
const BUSY_ANNOUNCE_MS: DurationMs = 500;

/** How long an acknowledgement waits to be piggybacked on another message. */
export const ACK_DELAY_MS: DurationMs = 100;
const BUSY_ACK_MS: DurationMs = 500;

export class Pacing {
  readonly #config: GossipConfig;
  readonly #beat: Beat;
  #level = 0;
  #countedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(config: GossipConfig, beat: Beat) {
    this.#config = config;
    this.#beat = beat;
  }

  /** Minimum time between the previous push and one that carries a rumor of this priority. */
  pushSpacingMs(priority: Priority): DurationMs {
    return Math.max(this.#config.coalesceMs, this.#isBusy ? BUSY_PUSH_MS[priority] : 0);
  }

  get announceDelayMs(): DurationMs {
    return Math.max(ANNOUNCE_FACTOR * this.#config.coalesceMs, this.#isBusy ? BUSY_ANNOUNCE_MS : MIN_ANNOUNCE_MS);
  }

  /**
   * How long an acknowledgement may be delayed. A busy hub waits up to half a gossip interval, because the sender asks
   * again after a whole one.
   */
  get ackDelayMs(): DurationMs {
    return Math.max(ACK_DELAY_MS, this.#isBusy ? Math.min(BUSY_ACK_MS, this.#config.intervalMs / 2) : 0);
  }

  /**
   * The extra time to allow for a peer's confirmation of a rumor, because announcements and acknowledgements are
   * batched.
   */
  get confirmDelayMs(): DurationMs {
    return this.#isBusy ? 2 * this.announceDelayMs + this.ackDelayMs : 2 * ACK_DELAY_MS;
  }

  countRumor(now: Millis): void {
    if (now === this.#countedAt) return;
    this.#level = Math.min(MAX_LEVEL, Math.max(0, this.#level - (now - this.#countedAt) / LEAK_MS) + 1);
    this.#countedAt = now;
  }

  /** A hub that hibernates never batches, because waiting would keep it awake and billed. */
  get #isBusy(): boolean {
    return this.#level >= BUSY_LEVEL && !this.#beat.rests;
  }
}
