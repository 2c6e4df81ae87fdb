/**
 * Chooses how long gossip waits to batch messages (GOSSIP-34). A frame costs its receiver far more than one more rumor in
 * it. Occasional rumors therefore leave immediately, and a steady stream leaves in batches.
 */
import type { GossipConfig } from "../../base/config/hub-config.ts";
import type { Beat } from "../../base/time/beat.ts";
import type { DurationMs, GroupId, Millis, Tier } from "../../base/types.ts";
import type { Rumor } from "../../base/wire/catalog.ts";
import { GLOBAL_GROUP } from "../../base/wire/log.ts";
import type { Priority } from "../../base/wire/record-kind.ts";

/** Routine records about hubs reach other regions in the background (LEAN-12). */
export type Pace = Priority | "background";

/** The hubs of other regions that can wait for a record. Lean ones can wait for more, because they route no client. */
export type RoutineFor = "all" | "lean" | "none";

export function routineFor({ body, priority }: Rumor): RoutineFor {
  if (body.kind === "hub") return body.isLean && !body.draining && priority !== "urgent" ? "all" : "lean";
  if (body.kind !== "hub-state" || body.state !== "alive") return "none";
  return priority === "urgent" ? "lean" : "all";
}

/** Minimum time between two pushes of background rumors, however many hubs the federation has. */
export const BACKGROUND_PUSH_MS: DurationMs = 2_000;
/** By this time, every full hub has pushed the rumor. */
const BACKGROUND_HEAD_START_MS: DurationMs = 2 * BACKGROUND_PUSH_MS;
/** Most links are lazy, so a round of announcements takes several times as many frames as a push. */
const BACKGROUND_ANNOUNCE_MS: DurationMs = 10_000;

/**
 * A leaky bucket detects busy gossip. Its level rises by one when new rumors appear, and falls by one per `LEAK_MS`.
 */
const LEAK_MS: DurationMs = 250;
const BUSY_LEVEL = 12;
const MAX_LEVEL = 20;

/** Urgent rumors wait for no batch, because a route must reflect a registration or drain at once (ROUTE-51). */
const BUSY_PUSH_MS: Readonly<Record<Priority, DurationMs>> = { urgent: 0, normal: 80, bulk: 500 };
/** Edges prefer the regional hub's catalog, so its local hubs can wait longer for loads. */
const BUSY_DOWNWARD_BULK_MS: DurationMs = 1_000;
/** Hubs publish their loads at the same moment (REG-97). A parent waits this long to forward them with its own. */
const GATHER_MS: DurationMs = 30;

/**
 * Announcements are delayed by this multiple of `coalesceMs`. Most rumors reach the peer in that time and need no
 * announcement.
 */
const ANNOUNCE_FACTOR = 8;
const MIN_ANNOUNCE_MS: DurationMs = 10;
const BUSY_ANNOUNCE_MS: DurationMs = 500;
const BULK_ANNOUNCE_MS: DurationMs = 2_000;

const BACKLOG_MS: DurationMs = 50;

/** How long an acknowledgement waits to be piggybacked on another message. */
export const ACK_DELAY_MS: DurationMs = 100;
const BUSY_ACK_MS: DurationMs = 500;
/** Long enough to travel with the next batch of loads, which follows within a second (REG-97). */
const BULK_ACK_MS: DurationMs = 1_250;

export class Pacing {
  readonly #config: GossipConfig;
  readonly #beat: Beat;
  readonly #gatherMs: DurationMs;
  readonly #busyPushMs: Readonly<Record<Priority, DurationMs>>;
  #level = 0;
  #countedAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(config: GossipConfig, beat: Beat, tier: Tier, group: GroupId) {
    const isDownward = tier === "regional" && group !== GLOBAL_GROUP;
    this.#gatherMs = tier === "local" ? 0 : GATHER_MS;
    this.#busyPushMs = isDownward ? { ...BUSY_PUSH_MS, bulk: BUSY_DOWNWARD_BULK_MS } : BUSY_PUSH_MS;
    this.#config = config;
    this.#beat = beat;
  }

  /** Minimum time between the previous push and one that carries a rumor of this priority. */
  pushSpacingMs(priority: Priority): DurationMs {
    return Math.max(this.#config.coalesceMs, this.#isBusy ? this.#busyPushMs[priority] : 0);
  }

  /** How long a growing backlog waits before it is offered to the peers. */
  get backlogDelayMs(): DurationMs {
    return this.#beat.rests ? 0 : BACKLOG_MS;
  }

  pushAt(priority: Priority, lastPushAt: Millis, now: Millis): Millis {
    const gatherMs = this.#isBusy && priority === "bulk" ? this.#gatherMs : 0;
    return Math.max(now + gatherMs, lastPushAt + this.pushSpacingMs(priority));
  }

  announceDelayMs(priority: Pace): DurationMs {
    if (priority === "background") return BACKGROUND_ANNOUNCE_MS;
    const usualMs = this.#isBusy ? BUSY_ANNOUNCE_MS : MIN_ANNOUNCE_MS;
    return Math.max(ANNOUNCE_FACTOR * this.#config.coalesceMs, this.#isRelaxed(priority) ? BULK_ANNOUNCE_MS : usualMs);
  }

  /** The age below which a rumor is not announced, because the peer would request it while it waits in a batch. */
  headStartMs(priority: Pace): DurationMs {
    if (priority === "background") return BACKGROUND_HEAD_START_MS;
    return this.#isRelaxed(priority) ? BULK_ANNOUNCE_MS : 0;
  }

  /** How long an acknowledgement may be delayed. Except for bulk rumors, it arrives before the next repair round. */
  ackDelayMs(priority: Pace): DurationMs {
    if (this.#isRelaxed(priority)) return BULK_ACK_MS;
    return Math.max(ACK_DELAY_MS, this.#isBusy ? Math.min(BUSY_ACK_MS, this.#config.intervalMs / 2) : 0);
  }

  /**
   * The extra time to allow for a peer's confirmation of a rumor, because announcements and acknowledgements are
   * batched.
   */
  confirmDelayMs(priority: Pace): DurationMs {
    if (!this.#isBusy && !this.#isRelaxed(priority)) return 2 * ACK_DELAY_MS;
    return this.headStartMs(priority) + 2 * this.announceDelayMs(priority) + this.ackDelayMs(priority);
  }

  /** A repair round before the confirmations are due would find nothing to do. */
  repairIntervalMs(priority: Priority): DurationMs {
    return Math.max(this.#config.intervalMs, this.#isRelaxed(priority) ? this.confirmDelayMs(priority) : 0);
  }

  countRumor(now: Millis): void {
    if (now === this.#countedAt) return;
    this.#level = Math.min(MAX_LEVEL, Math.max(0, this.#level - (now - this.#countedAt) / LEAK_MS) + 1);
    this.#countedAt = now;
  }

  /** Prompt confirmations would take more frames than the bulk rumor itself, which the next one supersedes anyway. */
  #isRelaxed(priority: Pace): boolean {
    return priority === "background" || (priority === "bulk" && !this.#beat.rests);
  }

  /** This applies to a hub that hibernates too, because that many requests cost more than staying awake. */
  get #isBusy(): boolean {
    return this.#level >= BUSY_LEVEL;
  }
}
