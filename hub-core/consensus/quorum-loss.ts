/**
 * Whether a group has lacked votes for long enough that requests should fail at once instead of waiting. A closed link, a pause or an
 * election makes hubs look absent that are back a moment later.
 */
import type { DurationMs, Millis } from "../common/types.ts";
import type { QuorumView, Raft } from "./raft/index.ts";
import { patienceOf } from "./startup-liveness.ts";

export class QuorumLoss {
  readonly #patienceMs: DurationMs;
  #since: Millis | null = null;
  #isCertain = false;

  constructor(electionMs: DurationMs) {
    this.#patienceMs = patienceOf(electionMs);
  }

  /** The votes that there are, once they have been too few for long enough. Null: requests wait. */
  check(raft: Raft, now: Millis): QuorumView | null {
    const quorum = raft.quorum(now);
    const isLacking = raft.leadership ? quorum.have < quorum.need : raft.isLeaderless;
    if (!isLacking) this.#since = null;
    else this.#since ??= now;
    this.#isCertain = this.#since !== null && now - this.#since >= this.#patienceMs;
    return this.#isCertain ? quorum : null;
  }

  /** When waiting requests have to be told. */
  nextDeadline(): Millis {
    return this.#since === null || this.#isCertain ? Number.POSITIVE_INFINITY : this.#since + this.#patienceMs;
  }
}
