/**
 * Detects a lasting loss of quorum, after which requests fail immediately. A grace period applies, because a closed
 * link, a pause or an election makes healthy hubs look down for a moment.
 */
import type { DurationMs, Millis } from "../../base/types.ts";
import { hasQuorum, type QuorumView, type Raft } from "./raft/index.ts";
import { gracePeriodOf } from "./startup-liveness.ts";

export class QuorumLoss {
  readonly #graceMs: DurationMs;
  #since: Millis | null = null;
  #isCertain = false;

  constructor(electionMs: DurationMs) {
    this.#graceMs = gracePeriodOf(electionMs);
  }

  /**
   * Returns the vote counts once quorum has been missing for the whole grace period. Otherwise returns null, and
   * requests keep waiting.
   */
  check(raft: Raft, now: Millis): QuorumView | null {
    const isLacking = raft.leadership ? !hasQuorum(raft.quorum(now)) : raft.isLeaderless;
    if (!isLacking) this.#since = null;
    else this.#since ??= now;
    this.#isCertain = this.#since !== null && now - this.#since >= this.#graceMs;
    return this.#isCertain ? raft.quorum(now) : null;
  }

  /** The end of the grace period, at which waiting requests must fail. */
  nextDeadline(): Millis {
    return this.#since === null || this.#isCertain ? Number.POSITIVE_INFINITY : this.#since + this.#graceMs;
  }
}
