/** Distinguishes an active cluster that has died from one whose agent has not reconnected after an outage (ACTIVE-9). */
import { RECONNECTED_WITHIN_MS } from "../../base/time/agent-silence.ts";
import type { ClusterId, Millis } from "../../base/types.ts";
import { type ActiveCandidate, standbyOf } from "./candidates.ts";
import type { ActiveDecision } from "./decision.ts";

export class Silence {
  /** No automatic change happens before this time. */
  excusedUntil: Millis = 0;
  /** The active cluster, while it is silent and a standby is healthy. */
  #silent: { readonly id: ClusterId; readonly since: Millis } | null = null;
  #hadStandby = false;

  /** `outageEnd` returns the last time at which a hub started, or this one regained its quorum. */
  follow(decision: ActiveDecision, candidates: readonly ActiveCandidate[], outageEnd: () => Millis, now: Millis): void {
    const { cluster_id: id, since: activeSince } = decision;
    const hadStandby = this.#hadStandby;
    this.#hadStandby = id !== null && standbyOf(candidates, id) !== null;
    if (id === null || !this.#hadStandby || candidates.find((each) => each.id === id)?.isSilent === false) {
      this.#silent = null;
      this.excusedUntil = 0;
      return;
    }
    if (this.#silent?.id !== id) this.#silent = { id, since: now };
    const { since } = this.#silent;
    const followsOutage = outageEnd() > Math.max(since - RECONNECTED_WITHIN_MS, Date.parse(activeSince ?? ""));
    // If the standby was away too, the cause was probably not in the clusters.
    if (followsOutage || !hadStandby) this.excusedUntil = since + RECONNECTED_WITHIN_MS;
  }
}
