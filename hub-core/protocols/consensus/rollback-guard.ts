/**
 * A sole voter needs nobody to commit, so an earlier copy of its disk would serve beside the hubs that have continued
 * its log. If the disk may have been exchanged, the members that run must therefore accept its log first (FENCE-5).
 * It does not wait for the others, because every reboot looks like this. `RevisionFloor` keeps tokens rising instead.
 */
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { isGone } from "../../base/wire/catalog.ts";
import { isMajority } from "./raft/configuration.ts";
import type { Raft } from "./raft/index.ts";
import type { RaftLog } from "./raft/log.ts";
import type { RosterMember } from "./roster.ts";

export interface RollbackOptions {
  /** The last moment at which the disk can have been exchanged. */
  readonly diskSince: Millis;
  /** Hubs that the disk does not know of dial this one within that time. */
  readonly dialledWithinMs: DurationMs;
}

export class RollbackGuard {
  readonly #raft: Raft;
  readonly #members: () => readonly RosterMember[];
  /** Null once the log is trusted. */
  #doubt: RollbackOptions | null;
  #dialledBy: Millis | null = null;
  #checkAt: Millis = Number.POSITIVE_INFINITY;
  #awaited: readonly HubId[] = [];
  /** The replica ids of the hubs that have accepted the log. */
  readonly #accepted = new Map<HubId, number>();

  constructor(raft: Raft, options: RollbackOptions | undefined, members: () => readonly RosterMember[]) {
    this.#members = members;
    this.#raft = raft;
    const { log, self } = raft.state;
    this.#doubt = options && isUnusedSoleLog(log, self, options.diskSince) ? options : null;
    raft.state.mustStaySoleVoter = this.isHolding;
  }

  get isHolding(): boolean {
    return this.#doubt !== null;
  }

  /** Empty during the first seconds, in which requests wait instead of failing. */
  get awaited(): readonly HubId[] {
    return this.#awaited;
  }

  nextDeadline(): Millis {
    return this.#checkAt;
  }

  review(now: Millis): void {
    if (!this.#doubt) return;
    if (!this.#raft.state.isSoleVoter) return this.trust();
    this.#noteAcceptances();
    this.#dialledBy ??= now + this.#doubt.dialledWithinMs;
    this.#checkAt = now < this.#dialledBy ? this.#dialledBy : Number.POSITIVE_INFINITY;
    if (now < this.#dialledBy) return;
    const running = this.#members().flatMap(({ hubId, state }) => (isGone(state) ? [] : hubId));
    this.#awaited = running.filter((hubId) => hubId !== this.#raft.state.self && !this.#accepted.has(hubId));
    if (this.#awaited.length === 0 && !this.#isContradicted()) this.trust();
  }

  trust(): void {
    this.#doubt = null;
    this.#raft.state.mustStaySoleVoter = false;
    this.#accepted.clear();
    this.#awaited = [];
    this.#checkAt = Number.POSITIVE_INFINITY;
  }

  /**
   * True if another replica's log contradicts this one. That ends when its hub accepts this log under a new replica id,
   * because the disk with the contradicting log is then gone.
   */
  #isContradicted(): boolean {
    const { rival } = this.#raft.state;
    return rival !== null && (this.#accepted.get(rival.hubId) ?? rival.replica) === rival.replica;
  }

  /** A hub that has committed other entries acknowledges none of this term (RAFT-83). */
  #noteAcceptances(): void {
    const { leadership, state } = this.#raft;
    for (const { hubId, replica } of state.configuration.learners)
      if (state.log.termAt(leadership?.matchOf(hubId) ?? 0) === state.term) this.#accepted.set(hubId, replica);
  }
}

/** True if `self` is the sole voter of this log, and has not served from it since that time. */
export function isUnusedSoleLog(log: RaftLog, self: HubId, since: Millis): boolean {
  return isMajority(log.configuration, ({ hubId }) => hubId === self) && !wasTrustedSince(log, since);
}

/** While it is held, a log gets only empty entries and new learners, and is not compacted. A restart thus keeps the doubt. */
function wasTrustedSince(log: RaftLog, since: Millis): boolean {
  for (let index = log.lastIndex; ; index--) {
    const entry = log.entry(index)?.entry;
    if (!entry) return log.snapshotIndex === 0 || log.snapshotAt >= since;
    if (entry.at < since) return false;
    const { body } = entry;
    if (body.kind === "commands" || (body.kind === "configuration" && body.configuration.outgoing)) return true;
  }
}
