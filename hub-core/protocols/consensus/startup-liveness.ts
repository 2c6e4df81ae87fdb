/**
 * Tracks the peers that have shown no sign of life since this hub started. Membership does not report failures from
 * before the start, so a peer that stays silent for the grace period is suspected to be down.
 */
import type { DurationMs, HubId, Millis } from "../../base/types.ts";

/**
 * Upper bound of the grace period. Connecting, syncing membership and electing a leader fit into it, even with slow
 * failure detection.
 */
const MAX_GRACE_MS: DurationMs = 3_000;

/** Grace period before a hub concludes that silent peers are down. */
export function gracePeriodOf(electionMs: DurationMs): DurationMs {
  return Math.min(2 * electionMs, MAX_GRACE_MS);
}

export class StartupLiveness {
  readonly #graceMs: DurationMs;
  readonly #unmet = new Set<HubId>();
  #until: Millis = Number.POSITIVE_INFINITY;

  constructor(electionMs: DurationMs) {
    this.#graceMs = gracePeriodOf(electionMs);
  }

  start(others: Iterable<HubId>, now: Millis): void {
    for (const hubId of others) this.#unmet.add(hubId);
    this.#until = now + this.#graceMs;
  }

  /** Records that the peer sent a message, or that membership reports it alive. */
  met(hubId: HubId): void {
    this.#unmet.delete(hubId);
  }

  /** Returns the peers that stayed silent for the whole grace period. Each peer is returned once. */
  missed(now: Millis): HubId[] {
    if (now < this.nextDeadline()) return [];
    // The timer is very late, so this hub was paused and may have unread messages. Restart the grace period.
    if (now - this.#until > this.#graceMs) {
      this.#until = now + this.#graceMs;
      return [];
    }
    const missed = [...this.#unmet];
    this.#unmet.clear();
    return missed;
  }

  nextDeadline(): Millis {
    return this.#unmet.size === 0 ? Number.POSITIVE_INFINITY : this.#until;
  }
}
