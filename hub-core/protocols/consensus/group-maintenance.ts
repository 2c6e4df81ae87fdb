/**
 * Background work for a group: bootstrapping, configuration changes, expiry of leases and proposals, automatic votes
 * and leadership transfer.
 */
import { type Backoff, delayOf } from "../../base/time/backoff.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { requiredVotes } from "../../base/voting/required-votes.ts";
import type { Configuration, Verdict } from "../../base/wire/log.ts";
import type { Consensus, ConsensusContext } from "./consensus.ts";
import { LeadershipReturn } from "./leadership-return.ts";
import { newLineage } from "./lineage.ts";
import { type Leadership, transferMsOf } from "./raft/index.ts";
import {
  foundingVoters,
  isStillRequired,
  nextCheckAt,
  nextConfiguration,
  type RosterMember,
  type RosterView,
} from "./roster.ts";

/** Polling interval while a configuration change or leadership transfer is in progress. */
const RECHECK_MS: DurationMs = 250;
const FOUNDING_PAUSE: Backoff = { firstMs: RECHECK_MS, longestMs: 30_000 };
/** An internal command that is not applied within this time is submitted again. */
const COMMAND_TIMEOUT_MS: DurationMs = 10_000;
/** Delay before a rejected internal command is retried. An immediate retry would fail for the same reason. */
const COMMAND_RETRY_MS: DurationMs = 1_000;

/** A change of the voters that waits for their responses to a heartbeat round. */
interface PendingChange {
  readonly to: Configuration;
  readonly round: number;
  /** After this time, the earliest responses are too old to count. */
  readonly until: Millis;
}

export class GroupMaintenance {
  readonly #c: Consensus;
  #foundingChecks = 0;
  #checkAt: Millis = Number.NEGATIVE_INFINITY;
  /** For each open proposal, the local time at which this hub will vote, or null while its vote is in flight. */
  readonly #votes = new Map<string, Millis | null>();
  #voteAt: Millis = Number.POSITIVE_INFINITY;
  /** The applied index at which open proposals were last evaluated. */
  #judged = -1;
  #lapsing = false;
  #lapseAgainAt: Millis = Number.NEGATIVE_INFINITY;
  /** The latest term in which this hub was leader, and when that leadership began. */
  #leads = { term: 0, since: 0 };
  /**
   * Start time and commit index of the current catch-up round. A learner that reaches this index has caught up (Raft
   * thesis §4.2.1).
   */
  #round = { at: 0, commit: 0 };
  #pending: PendingChange | null = null;
  #handedOver = false;
  #transferAgainAt: Millis = Number.NEGATIVE_INFINITY;
  readonly #return: LeadershipReturn;
  /**
   * The term in which this hub last began a transfer to the configured coordinator, or 0. Still leading that term means
   * that the transfer failed.
   */
  #returnedIn = 0;

  constructor(consensus: Consensus) {
    this.#c = consensus;
    const { parent, timing } = consensus.options;
    this.#return = new LeadershipReturn(parent, timing.electionMs);
  }

  start(now: Millis): void {
    this.#checkAt = now;
  }

  rosterChanged(): void {
    this.#foundingChecks = 0;
    this.#checkAt = Number.NEGATIVE_INFINITY;
  }

  handOver(ctx: ConsensusContext): void {
    this.#handedOver = true;
    this.#transferAgainAt = ctx.now;
    this.#giveLeadership(ctx);
  }

  /** True while the group still needs this draining hub for a leadership transfer, an election or its quorum. */
  get isStillRequired(): boolean {
    const { options, raft } = this.#c;
    const { leadership, state } = raft;
    if (leadership && this.#successors(leadership).length > 0) return true;
    const isElecting = state.lineage !== 0 && state.leader === null && !raft.isLeaderless;
    if (isElecting && state.isVoter) return true;
    return isStillRequired(state.configuration, options.members(), options.self);
  }

  cancelHandOver(): void {
    this.#handedOver = false;
    this.#checkAt = Number.NEGATIVE_INFINITY;
  }

  nextDeadline(): Millis {
    const { raft, state } = this.#c;
    const leads = raft.leadership !== null;
    const behind = raft.state.logTime(0);
    const lapse =
      leads && !this.#lapsing ? Math.max(state.nextLapse() - behind, this.#lapseAgainAt) : Number.POSITIVE_INFINITY;
    const waits = leads || (raft.state.lineage === 0 && this.#mayFound);
    return Math.min(lapse, this.#voteAt, waits ? this.#checkAt : Number.POSITIVE_INFINITY);
  }

  settle(ctx: ConsensusContext): void {
    const { now } = ctx;
    const { raft } = this.#c;
    if (raft.state.lineage === 0) return this.#found(ctx);
    this.#vote(now);
    this.#return.leads(raft.state.leader, now, () => this.#drains(this.#c.options.parent));
    const { leadership } = raft;
    if (!leadership) return;
    if (this.#leads.term !== raft.state.term) this.#begin(now);
    this.#lapse(now);
    if (this.#checkAt > now && !(this.#pending && isConfirmed(this.#pending, leadership))) return;
    this.#checkAt = Number.POSITIVE_INFINITY;
    this.#followRoster(leadership, ctx);
    this.#giveLeadership(ctx);
  }

  /** Resets the leader's bookkeeping at the start of its term, because data from an earlier term may be stale. */
  #begin(now: Millis): void {
    const { term, commit } = this.#c.raft.state;
    this.#leads = { term, since: now };
    this.#round = { at: now, commit };
    this.#pending = null;
    this.#checkAt = now;
  }

  get #isParent(): boolean {
    return this.#c.options.parent === this.#c.options.self;
  }

  get #mayFound(): boolean {
    return this.#isParent && this.#c.options.mayFound !== false;
  }

  #found(ctx: ConsensusContext): void {
    const { now } = ctx;
    if (!this.#mayFound || this.#checkAt > now) return;
    const { options, raft } = this.#c;
    // The other hubs may be deployed days later, and each of their records causes a check anyway.
    this.#checkAt = now + delayOf(FOUNDING_PAUSE, this.#foundingChecks++);
    if (this.#c.awaited.length > 0) return;
    const { threshold } = this.#c;
    const voters = foundingVoters(raft.state.me, options.members(), threshold);
    const configuration = { voters, outgoing: null, learners: [], threshold };
    raft.found(newLineage(now, options.random), configuration, ctx);
    ctx.log("info", "consensus_founded", { group: this.#c.group });
    this.#checkAt = now;
  }

  #followRoster(leadership: Leadership, ctx: ConsensusContext): void {
    const { now } = ctx;
    const { options, raft } = this.#c;
    const { state } = raft;
    const pending = this.#pending && now < this.#pending.until ? this.#pending : null;
    this.#pending = null;
    const busy =
      !leadership.settled || state.configuration.outgoing !== null || state.log.configurationIndex > state.commit;
    if (busy) {
      this.#checkAt = now + RECHECK_MS;
      return;
    }
    if (now - this.#round.at > 2 * options.timing.electionMs) this.#round = { at: now, commit: state.commit };
    const view: RosterView = {
      self: options.self,
      members: options.members(),
      // A restarted leader's commit index may be 0. A learner with an empty log must not count as caught up then.
      caughtUp: (hubId) =>
        !state.mustStaySoleVoter && leadership.matchOf(hubId) !== 0 && this.#hasCaughtUp(leadership, hubId),
      threshold: this.#c.threshold,
      since: this.#leads.since,
      now,
    };
    const next = nextConfiguration(state.configuration, view);
    if (next) this.#change(next, pending, leadership, ctx);
    this.#checkAt = next ? now + RECHECK_MS : nextCheckAt(state.configuration, view, RECHECK_MS);
    if (now - this.#round.at >= options.timing.electionMs) this.#round = { at: now, commit: state.commit };
  }

  /**
   * Membership reports a hub with a new disk as alive before its record shows the new replica. A change that needs the
   * lost replica could be neither committed nor undone, so the new voters must respond first (RAFT-43).
   */
  #change(to: Configuration, pending: PendingChange | null, leadership: Leadership, ctx: ConsensusContext): void {
    if (to.outgoing !== null) {
      const until = ctx.now + 2 * transferMsOf(this.#c.options.timing);
      const change = { ...(pending ?? { round: leadership.beginRound(ctx), until }), to };
      if (!isConfirmed(change, leadership)) this.#pending = change;
    }
    if (!this.#pending) leadership.changeConfiguration(to, ctx);
  }

  #hasCaughtUp(leadership: Leadership, hubId: HubId): boolean {
    return (leadership.matchOf(hubId) ?? -1) >= this.#round.commit;
  }

  #giveLeadership(ctx: ConsensusContext): void {
    const { leadership } = this.#c.raft;
    if (!leadership) return;
    if (this.#handedOver) this.#transferToSuccessor(leadership, ctx);
    else if (!this.#isParent) this.#returnLeadership(leadership, ctx);
  }

  /** Transfers leadership from a draining leader to the first successor that has caught up. */
  #transferToSuccessor(leadership: Leadership, ctx: ConsensusContext): void {
    const { now } = ctx;
    const successors = this.#successors(leadership);
    if (successors.length === 0) return;
    if (now < this.#transferAgainAt) return this.#recheckAt(this.#transferAgainAt);
    const target = successors.find((hubId) => this.#hasCaughtUp(leadership, hubId));
    if (target === undefined || !leadership.settled) return this.#recheckAt(now + RECHECK_MS);
    this.#transferAgainAt = now + 2 * this.#c.options.timing.electionMs;
    this.#recheckAt(this.#transferAgainAt);
    this.#transfer(leadership, target, ctx);
  }

  /**
   * Returns leadership to the configured coordinator once it has been stable, preferably while no request is in flight.
   */
  #returnLeadership(leadership: Leadership, ctx: ConsensusContext): void {
    const { now } = ctx;
    const { parent, timing } = this.#c.options;
    const { term } = this.#c.raft.state;
    if (leadership.transferring !== null) return this.#recheckAt(now + RECHECK_MS);
    if (this.#returnedIn === term) {
      this.#returnedIn = 0;
      this.#return.failed();
    }
    if (!this.#mayLead(parent)) {
      this.#return.dueAt(false, now);
      return;
    }
    const dueAt = this.#return.dueAt(leadership.settled && leadership.isPrompt(parent, now), now);
    if (now < dueAt) return this.#recheckAt(Math.min(dueAt, now + timing.electionMs));
    // Wait for an idle moment, but not forever, because constant load has none. Requests then wait for one election.
    if (!leadership.idle && now < dueAt + this.#return.waitMs) return this.#recheckAt(now + RECHECK_MS);
    this.#recheckAt(now + RECHECK_MS);
    if (this.#transfer(leadership, parent, ctx)) this.#returnedIn = term;
  }

  #transfer(leadership: Leadership, to: HubId, ctx: ConsensusContext): boolean {
    const begun = leadership.transferTo(to, ctx);
    ctx.log("info", "consensus_transfer", { group: this.#c.group, to, begun });
    return begun;
  }

  #recheckAt(at: Millis): void {
    this.#checkAt = Math.min(this.#checkAt, at);
  }

  /** Voters that can succeed a draining leader: the configured coordinator first, then by descending match index. */
  #successors(leadership: Leadership): HubId[] {
    if (!this.#handedOver) return [];
    const { options, raft } = this.#c;
    const match = ({ hubId }: RosterMember): number => leadership.matchOf(hubId) ?? -1;
    return options
      .members()
      .filter(({ hubId }) => hubId !== options.self && !raft.state.suspected.has(hubId) && this.#mayLead(hubId))
      .sort((a, b) => Number(b.isParent) - Number(a.isParent) || match(b) - match(a) || (a.hubId < b.hubId ? -1 : 1))
      .map(({ hubId }) => hubId);
  }

  #drains(hubId: HubId): boolean {
    return this.#c.options.members().find((one) => one.hubId === hubId)?.draining === true;
  }

  #mayLead(hubId: HubId): boolean {
    const member = this.#c.options.members().find((one) => one.hubId === hubId);
    const votes = this.#c.raft.state.configuration.voters.some((voter) => voter.hubId === hubId);
    return votes && member?.state === "alive" && !member.draining;
  }

  #lapse(now: Millis): void {
    if (this.#lapsing || this.#lapseAgainAt > now) return;
    if (this.#c.state.nextLapse() > this.#c.raft.state.logTime(now)) return;
    this.#lapsing = true;
    this.#c.propose({ kind: "lapse" }, now + COMMAND_TIMEOUT_MS, ({ ok }) => {
      this.#lapsing = false;
      if (!ok) this.#lapseAgainAt = now + COMMAND_RETRY_MS;
    });
  }

  /**
   * Casts this hub's automatic votes. Evaluating proposals is costly, so it only happens after new entries or when a
   * vote is due.
   */
  #vote(now: Millis): void {
    const { options, raft, replication, state } = this.#c;
    if (this.#judged === replication.applied && now < this.#voteAt) return;
    this.#judged = replication.applied;
    this.#voteAt = Number.POSITIVE_INFINITY;
    const verdicts = this.#c.votes ? state.verdicts(options.self) : [];
    const open = new Set(verdicts.map(({ proposalId }) => proposalId));
    for (const proposalId of this.#votes.keys()) if (!open.has(proposalId)) this.#votes.delete(proposalId);
    for (const { from, ...verdict } of verdicts) {
      const { proposalId } = verdict;
      const known = this.#votes.get(proposalId);
      const at = known === undefined ? now + Math.max(0, from - raft.state.log.lastAt) : known;
      this.#votes.set(proposalId, at);
      if (at === null) continue;
      if (at > now) this.#voteAt = Math.min(this.#voteAt, at);
      else this.#castVote(verdict, now);
    }
  }

  #castVote({ proposalId, vote, reason }: Omit<Verdict, "from">, now: Millis): void {
    const { self } = this.#c.options;
    this.#votes.set(proposalId, null);
    const operation = { kind: "vote", proposalId, voter: self, vote, reason, byOperator: false } as const;
    this.#c.propose(operation, now + COMMAND_TIMEOUT_MS, () => {
      const again = now + COMMAND_RETRY_MS;
      this.#votes.set(proposalId, again);
      this.#voteAt = Math.min(this.#voteAt, again);
    });
  }
}

function isConfirmed({ to: { voters, threshold }, round }: PendingChange, leadership: Leadership): boolean {
  return (
    voters.filter((voter) => leadership.hasAnswered(voter, round)).length >= requiredVotes(voters.length, threshold)
  );
}
