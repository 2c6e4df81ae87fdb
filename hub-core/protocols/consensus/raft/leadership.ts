/** The leader role for one term: replicates entries, advances the commit index and confirms reads. */
import type { Context, Outbox } from "../../../base/machine/outbox.ts";
import { type DurationMs, type HubId, invariant, type Millis, unreachable } from "../../../base/types.ts";
import type { Command, Configuration, Replica } from "../../../base/wire/log.ts";
import type { MessageOf } from "../../../base/wire/messages.ts";
import { isMajority, isVoter, type QuorumView, quorumView, replicasOf, storedByQuorum } from "./configuration.ts";
import { Progress } from "./progress.ts";
import type { EncodedSnapshot, RaftState, RaftTiming } from "./raft-state.ts";
import { type ReadAsked, ReadIndex, type ReadReady } from "./read-index.ts";
import { Sender, type Sending } from "./sender.ts";

/** New proposals wait while the uncommitted entries exceed this size. */
const MAX_UNCOMMITTED_BYTES = 4 * 1_048_576;
/** How long a new commit index, or entries that are held back from a spare follower, may wait for the next append. */
const FLUSH_MS = 10;

/** Election timeouts until a new leader's first quorum check. Busy followers need the extra time to respond. */
const FIRST_QUORUM_CHECK_TIMEOUTS = 3;

/** No write is appended during a transfer. With a long election timeout, a target that fails would cost holders their locks. */
export function transferMsOf({ electionMs }: RaftTiming): DurationMs {
  return Math.min(electionMs, 3_000);
}

export class Leadership {
  readonly #s: RaftState;
  readonly #sender: Sender;
  readonly #progress = new Map<HubId, Progress>();
  readonly #reads = new ReadIndex();
  #noop: number;
  #round = 0;
  #heartbeatAt: Millis;
  #checkQuorumAt: Millis;
  #flushAt: Millis = Number.POSITIVE_INFINITY;
  /** When a proposal was last sent to all followers. */
  #proposedToAllAt: Millis = Number.NEGATIVE_INFINITY;
  #activeAt: Millis;
  #retryAt: Millis;
  #quiet = false;
  #transfer: { readonly target: HubId; readonly until: Millis; asked: boolean } | null = null;

  /** Starts the term with a no-op entry, which commits the entries of earlier terms (Raft §8). */
  constructor(state: RaftState, snapshot: () => EncodedSnapshot, ctx: Context) {
    const { now } = ctx;
    this.#s = state;
    this.#sender = new Sender(state, snapshot, (hubId) => this.#progress.has(hubId));
    this.#activeAt = now;
    this.#heartbeatAt = now + state.timing.heartbeatMs;
    this.#retryAt = this.#heartbeatAt;
    this.#checkQuorumAt = now + FIRST_QUORUM_CHECK_TIMEOUTS * state.timing.electionMs;
    if (!state.isSoleVoter) this.#followConfiguration(now);
    state.setClock(now);
    this.#noop = state.appendOwn({ kind: "noop" }, ctx);
    // The first probe of a sole voter is empty, so that a learner stores nothing before it has compared an entry.
    if (state.isSoleVoter) this.#followConfiguration(now);
    this.#advanceCommit(ctx);
    this.broadcast(ctx);
  }

  get quiet(): boolean {
    return this.#quiet || this.#progress.size === 0;
  }

  /** True once the term's no-op entry is committed. Only then is the leader's commit index known to be current. */
  get settled(): boolean {
    return this.#s.commit >= this.#noop;
  }

  /** True if no write or read is in flight. */
  get idle(): boolean {
    return this.#s.commit === this.#s.log.lastIndex && this.#reads.idle;
  }

  get transferring(): HubId | null {
    return this.#transfer?.target ?? null;
  }

  /** Returns the follower's match index, or null if `hubId` is not a follower. */
  matchOf(hubId: HubId): number | null {
    return this.#progress.get(hubId)?.match ?? null;
  }

  /**
   * True if the follower responds and acknowledges each entry within an election timeout. A slower hub could not stay
   * leader.
   */
  isPrompt(hubId: HubId, now: Millis): boolean {
    const { suspected, log, timing } = this.#s;
    const progress = this.#progress.get(hubId);
    if (!progress || suspected.has(hubId) || progress.match < log.snapshotIndex) return false;
    const isInContact = this.#quiet || now - progress.heardAt < timing.electionMs / 2;
    const missing = log.entry(progress.match + 1);
    return isInContact && (missing === undefined || this.#s.logTime(now) - missing.entry.at < timing.electionMs);
  }

  nextDeadline(): Millis {
    if (this.#quiet || this.#progress.size === 0) return Number.POSITIVE_INFINITY;
    return Math.min(this.#heartbeatAt, this.#checkQuorumAt, this.#flushAt, this.#transfer?.until ?? Infinity);
  }

  /** Returns the number of reachable voters and the number that a commit requires. */
  quorum(now: Millis): QuorumView {
    return quorumView(this.#s.configuration, (member) => this.isReachable(member, now));
  }

  isReachable(member: Replica, now: Millis): boolean {
    if (this.#isSelf(member)) return true;
    const progress = this.#progress.get(member.hubId);
    if (progress?.member.replica !== member.replica || this.#s.suspected.has(member.hubId)) return false;
    return this.#quiet || now - progress.heardAt < 2 * this.#s.timing.electionMs;
  }

  /** True if a live follower is still behind `index` or is receiving a snapshot. */
  hasFollowerBehind(index: number): boolean {
    return [...this.#progress.values()].some(
      ({ member, match, state }) =>
        !this.#s.suspected.has(member.hubId) && (match < index || state.kind === "snapshot"),
    );
  }

  get isSendingSnapshot(): boolean {
    return [...this.#progress.values()].some(
      ({ member, state }) => state.kind === "snapshot" && !this.#s.suspected.has(member.hubId),
    );
  }

  /** True if this leader is still in contact with a majority. */
  isInContact(now: Millis): boolean {
    return isMajority(this.#s.configuration, (member) => this.isReachable(member, now));
  }

  // ── Operations ─────────────────────────────────────────────────────────────────────────────────────────────────────

  /** False during a leadership transfer, or while too many bytes are uncommitted. */
  get mayPropose(): boolean {
    return this.#transfer === null && this.#uncommittedBytes() <= MAX_UNCOMMITTED_BYTES;
  }

  propose(commands: readonly Command[], ctx: Context): void {
    invariant(this.mayPropose, "a leader proposes when it may");
    this.#s.appendOwn({ kind: "commands", commands }, ctx);
    // A follower that proposed a command waits for the entry, and for the acknowledgements of the others.
    const isOwn = commands.every(({ session }) => session.hubId === this.#s.self);
    const holdsBack = isOwn && ctx.now - this.#proposedToAllAt < FLUSH_MS;
    if (!holdsBack) this.#proposedToAllAt = ctx.now;
    this.#appended(ctx, holdsBack);
  }

  /** Appends an entry like the first one of a term, which gives every lease its full TTL. */
  appendNoop(ctx: Context): void {
    this.#noop = this.#s.appendOwn({ kind: "noop" }, ctx);
    this.#appended(ctx);
  }

  /**
   * Appends a configuration change to the log. Returns false during another change or a transfer, and before this
   * term's first commit (Raft thesis §4.1 and its 2015 correction).
   */
  changeConfiguration(to: Configuration, ctx: Context): boolean {
    const s = this.#s;
    if (this.#transfer || !this.settled || s.configuration.outgoing !== null || s.log.configurationIndex > s.commit) {
      return false;
    }
    s.appendOwn({ kind: "configuration", configuration: to }, ctx);
    this.#followConfiguration(ctx.now);
    this.#appended(ctx);
    return true;
  }

  /** Sends a heartbeat, and returns its round for `hasAnswered`. */
  beginRound(ctx: Context): number {
    this.wake(ctx.now);
    this.#round += 1;
    this.broadcast(ctx);
    return this.#round;
  }

  /** True if this very replica has responded to `round` or a later one. */
  hasAnswered(member: Replica, round: number): boolean {
    if (this.#isSelf(member)) return true;
    const progress = this.#progress.get(member.hubId);
    return progress?.member.replica === member.replica && progress.round >= round;
  }

  /** Queues reads and returns those that are confirmed now. Returns null if the queue is full. */
  read(asked: ReadAsked, ctx: Context): ReadReady[] | null {
    this.wake(ctx.now);
    const asker = asked.from === null ? undefined : this.#progress.get(asked.from);
    if (asker?.isHeldBack) this.#replicate(asker, ctx);
    // The follower was in our term after its reads began, which is all that its response to a round would prove.
    const isInTerm = (member: Replica): boolean =>
      this.#isSelf(member) || (member.hubId === asked.from && member.replica === asked.replica);
    if (this.settled && isMajority(this.#s.configuration, isInTerm))
      return [{ ...asked, index: this.#s.log.lastIndex }];
    return this.#reads.ask(asked) ? this.#runReads(ctx) : null;
  }

  /** Ends the leadership and returns the reads that were not confirmed. */
  end(): ReadAsked[] {
    return this.#reads.abandon();
  }

  /**
   * Called when this leader is removed from the voters. Asks the most up-to-date voter to campaign immediately (Raft
   * thesis §4.2.2, §3.10).
   */
  appointSuccessor(out: Outbox): void {
    const s = this.#s;
    const voters = [...this.#progress.values()]
      .filter(({ member }) => isVoter(s.configuration, member.hubId, member.replica) && !s.suspected.has(member.hubId))
      .sort((a, b) => b.match - a.match);
    const [furthest] = voters;
    if (!furthest) return;
    out.send(furthest.member.hubId, { kind: "raft-timeout-now", ...s.envelope(furthest.member.replica) });
  }

  /**
   * Starts a leadership transfer. Returns false if the target is not a voter, during another transfer or a joint
   * configuration, and before this term's first commit.
   */
  transferTo(target: HubId, ctx: Context): boolean {
    const progress = this.#progress.get(target);
    const fit = progress && isVoter(this.#s.configuration, target, progress.member.replica);
    if (!fit || this.#transfer || this.#s.configuration.outgoing !== null || !this.settled) return false;
    this.wake(ctx.now);
    const until = ctx.now + transferMsOf(this.#s.timing);
    this.#transfer = { target, until, asked: false };
    this.#runTransfer(ctx);
    return true;
  }

  wake(now: Millis): void {
    this.#activeAt = now;
    if (!this.#quiet) return;
    this.#quiet = false;
    this.#heartbeatAt = now;
    this.#checkQuorumAt = now + this.#s.timing.electionMs;
    for (const progress of this.#progress.values()) progress.heardAt = now;
  }

  /**
   * Runs the leader's timers. Returns `step-down` if no majority has responded, because another leader may exist by now
   * (check-quorum, Raft thesis §6.2).
   */
  tick(ctx: Context): "lead" | "step-down" {
    const { now } = ctx;
    const { timing } = this.#s;
    if (this.#transfer && this.#transfer.until <= now) this.#transfer = null;
    if (this.#checkQuorumAt <= now) {
      const late = now - this.#checkQuorumAt;
      this.#checkQuorumAt = now + timing.electionMs;
      // Skip the check if the timer fired late. A paused leader could not process responses.
      if (late < timing.heartbeatMs && !this.#majorityResponded(now)) return "step-down";
    }
    if (this.#flushAt <= now && !this.#hasUnsentCommit() && !this.#holdsBack())
      this.#flushAt = Number.POSITIVE_INFINITY;
    if (this.#heartbeatAt <= now || this.#flushAt <= now) {
      const quiesce = this.#mayQuiesce(now);
      this.broadcast(ctx, quiesce);
      this.#quiet = quiesce;
    }
    return "lead";
  }

  /**
   * A quiesced group has no heartbeats and relies on membership. Returns `step-down` if the unsuspected voters are no
   * longer a majority.
   */
  suspicionsChanged(now: Millis): "lead" | "step-down" {
    if (!this.#quiet) return "lead";
    if (!this.#hasUnsuspectedMajority()) return "step-down";
    this.wake(now);
    return "lead";
  }

  // ── Responses ──────────────────────────────────────────────────────────────────────────────────────────────────────

  appended(from: HubId, { from: replica, match, round }: MessageOf<"raft-appended">, ctx: Context): ReadReady[] {
    const progress = this.#recordResponse(from, replica, round, ctx.now);
    if (!progress) return [];
    // Ignore an acknowledgement beyond the end of our log, so that a faulty peer cannot crash this hub.
    if (match > this.#s.log.lastIndex) return [];
    if (progress.needsComparison) {
      this.#probe(progress, match, ctx);
      return [];
    }
    const wasSnapshot = progress.state.kind === "snapshot";
    const wasProbed = progress.state.kind === "probe";
    const advanced = progress.acknowledged(match);
    if (advanced) {
      progress.isSpare = match <= this.#s.commit;
      this.#advanceCommit(ctx);
    }
    const mayLack = advanced || wasSnapshot || progress.next <= this.#s.log.lastIndex;
    if (mayLack && !(progress.isSpare && progress.isHeldBack)) this.#replicate(progress, ctx);
    // The others may have committed the entries while this follower was probed.
    if (wasProbed && advanced && this.#hasUnsentCommit()) this.#flushSoon(ctx.now);
    this.#runTransfer(ctx);
    return this.#runReads(ctx);
  }

  refused(from: HubId, message: MessageOf<"raft-append-refused">, ctx: Context): ReadReady[] {
    const progress = this.#recordResponse(from, message.from, message.round, ctx.now);
    if (!progress) return [];
    this.wake(ctx.now);
    const { log } = this.#s;
    if (!isStale(message.prevIndex, progress)) {
      // The follower lacks what it has acknowledged, so its disk may have gone back to an earlier copy (RAFT-82).
      if (message.prevIndex <= progress.match) progress.match = 0;
      const agreed = log.lastOfTermUpTo(message.conflictTerm, Math.min(message.index, message.prevIndex - 1));
      this.#probe(progress, agreed, ctx);
    }
    return this.#runReads(ctx);
  }

  snapshotPart(from: HubId, { from: replica, index, offset }: MessageOf<"raft-snapshot-ack">, ctx: Context): void {
    const progress = this.#recordResponse(from, replica, 0, ctx.now);
    if (progress?.state.kind !== "snapshot" || progress.state.transfer.index !== index) return;
    progress.state.transfer.acknowledged(offset);
    this.#replicate(progress, ctx);
  }

  /** Immediately sends an append to a follower that may have lost contact with this leader. */
  remind(hubId: HubId, ctx: Context): void {
    const progress = this.#progress.get(hubId);
    if (!progress) return;
    this.wake(ctx.now);
    progress.lost();
    this.#replicate(progress, ctx, { always: true });
  }

  /** Sends every follower its missing entries, or an empty append as a heartbeat. */
  broadcast(ctx: Context, quiesce = false): void {
    this.#heartbeatAt = ctx.now + this.#s.timing.heartbeatMs;
    this.#flushAt = Number.POSITIVE_INFINITY;
    this.#retryLost(ctx.now);
    for (const progress of this.#progress.values()) this.#replicate(progress, ctx, { always: true, quiesce });
  }

  // ── Internals ──────────────────────────────────────────────────────────────────────────────────────────────────────

  /** With `holdsBack`, spare followers get the new entry later, so that they store several in one transaction. */
  #appended(ctx: Context, holdsBack = false): void {
    this.wake(ctx.now);
    this.#advanceCommit(ctx);
    for (const progress of this.#progress.values()) {
      if (holdsBack && progress.isSpare && progress.state.kind === "replicate") {
        progress.isHeldBack = true;
        this.#flushSoon(ctx.now);
      } else this.#replicate(progress, ctx);
    }
    const { log, timing } = this.#s;
    const reachedAll = [...this.#progress.values()].every(
      ({ state, next }) => state.kind === "replicate" && next > log.lastIndex,
    );
    if (!reachedAll) return;
    // The append has served as a heartbeat, and has carried the commit index.
    this.#heartbeatAt = ctx.now + timing.heartbeatMs;
    this.#flushAt = Number.POSITIVE_INFINITY;
  }

  #followConfiguration(now: Millis): void {
    const s = this.#s;
    const members = replicasOf(s.configuration).filter((member) => !this.#isSelf(member));
    const wanted = new Map(members.map((member) => [member.hubId, member]));
    for (const [hubId, { member }] of this.#progress) {
      if (wanted.get(hubId)?.replica !== member.replica) this.#progress.delete(hubId);
    }
    for (const member of members) {
      if (!this.#progress.has(member.hubId)) {
        const progress = new Progress(member, s.log.lastIndex + 1, now);
        progress.needsComparison = this.#mayDiffer(member);
        this.#progress.set(member.hubId, progress);
      }
    }
  }

  /** The copy of a sole voter can have led a term for the second time, and have gained voters since. */
  #mayDiffer({ hubId }: Replica): boolean {
    const { configuration, isSoleVoter, mayBeCopy } = this.#s;
    return isSoleVoter || (mayBeCopy && configuration.learners.some((learner) => learner.hubId === hubId));
  }

  /** Repeats the entry that seems to match, so that the follower can compare it (RAFT-83). */
  #probe(progress: Progress, agreed: number, ctx: Context): void {
    progress.needsComparison = false;
    progress.backTo(this.#mayDiffer(progress.member) && agreed > this.#s.log.snapshotIndex ? agreed : agreed + 1);
    this.#replicate(progress, ctx);
  }

  #recordResponse(from: HubId, replica: number, round: number, now: Millis): Progress | null {
    const progress = this.#progress.get(from);
    if (!progress || progress.member.replica !== replica) return null;
    progress.heardAt = now;
    progress.round = Math.max(progress.round, Math.min(round, this.#round));
    return progress;
  }

  /**
   * Only entries of the current term are committed by counting replicas. Earlier entries commit with them (Raft
   * §5.4.2).
   */
  #advanceCommit(ctx: Context): void {
    const s = this.#s;
    invariant(s.leader === s.self, "a former leader commits nothing");
    const stored = storedByQuorum(s.configuration, (member) => this.#matchOfMember(member));
    if (stored <= s.commit || s.log.termAt(stored) !== s.term) return;
    s.commit = stored;
    if (this.#hasUnsentCommit()) this.#flushSoon(ctx.now);
    const { configuration } = s;
    if (configuration.outgoing !== null && s.log.configurationIndex <= s.commit) {
      s.appendOwn({ kind: "configuration", configuration: { ...configuration, outgoing: null } }, ctx);
      this.#followConfiguration(ctx.now);
      this.#appended(ctx);
    }
  }

  #matchOfMember(member: Replica): number {
    if (this.#isSelf(member)) return this.#s.log.lastIndex;
    const progress = this.#progress.get(member.hubId);
    return progress?.member.replica === member.replica ? progress.match : 0;
  }

  #isSelf({ hubId, replica }: Replica): boolean {
    return hubId === this.#s.self && replica === this.#s.replica;
  }

  #majorityResponded(now: Millis): boolean {
    const since = now - this.#s.timing.electionMs;
    return isMajority(this.#s.configuration, (member) => {
      if (this.#isSelf(member)) return true;
      const progress = this.#progress.get(member.hubId);
      return progress?.member.replica === member.replica && progress.heardAt >= since;
    });
  }

  #hasUnsuspectedMajority(): boolean {
    return isMajority(this.#s.configuration, (member) => this.#isSelf(member) || !this.#s.suspected.has(member.hubId));
  }

  #mayQuiesce(now: Millis): boolean {
    const s = this.#s;
    if (now - this.#activeAt < s.timing.quietAfterMs || !this.#reads.idle || this.#transfer) return false;
    // Without timers, a leader that has already lost its majority would never step down.
    if (s.commit < s.log.lastIndex || !this.#hasUnsuspectedMajority()) return false;
    return [...this.#progress.values()].every(
      ({ member, match, commitSent }) =>
        s.suspected.has(member.hubId) || (match === s.log.lastIndex && commitSent === s.commit),
    );
  }

  #hasUnsentCommit(): boolean {
    const { commit, suspected } = this.#s;
    return [...this.#progress.values()].some(
      ({ member, commitSent }) =>
        commitSent < commit && !suspected.has(member.hubId) && !this.#s.commitsWith(member.hubId),
    );
  }

  #holdsBack(): boolean {
    return [...this.#progress.values()].some(({ isHeldBack }) => isHeldBack);
  }

  #flushSoon(now: Millis): void {
    this.#flushAt = Math.min(this.#flushAt, now + FLUSH_MS);
  }

  #uncommittedBytes(): number {
    const { log, commit } = this.#s;
    let bytes = 0;
    for (let index = commit + 1; index <= log.lastIndex && bytes <= MAX_UNCOMMITTED_BYTES; index++) {
      bytes += log.entry(index)?.bytes.length ?? 0;
    }
    return bytes;
  }

  /**
   * Allows unanswered probes to be resent once per heartbeat interval, even if steady traffic
   * suppresses heartbeats.
   */
  #retryLost(now: Millis): void {
    if (now < this.#retryAt) return;
    this.#retryAt = now + this.#s.timing.heartbeatMs;
    for (const { state } of this.#progress.values()) {
      if (state.kind === "probe") state.waiting = false;
      if (state.kind === "snapshot") state.transfer.probe();
    }
  }

  #runReads(ctx: Context): ReadReady[] {
    if (!this.settled) return [];
    const ready: ReadReady[] = [];
    for (;;) {
      // Use the last index as the read index, not the commit index. A proposing follower may see a commit and answer
      // its client before the leader does.
      if (this.#reads.begin(() => ++this.#round, this.#s.log.lastIndex)) this.broadcast(ctx);
      const round = this.#reads.earliestRound;
      const isConfirmed = (member: Replica): boolean => this.hasAnswered(member, round as number);
      if (round === null || !isMajority(this.#s.configuration, isConfirmed)) return ready;
      ready.push(...this.#reads.confirmed(round));
    }
  }

  #runTransfer(out: Outbox): void {
    const transfer = this.#transfer;
    if (!transfer || transfer.asked) return;
    const progress = this.#progress.get(transfer.target);
    if (!progress || progress.match < this.#s.log.lastIndex) return;
    transfer.asked = out.send(transfer.target, {
      kind: "raft-timeout-now",
      ...this.#s.envelope(progress.member.replica),
    });
  }

  #replicate(progress: Progress, out: Outbox, sending: Omit<Sending, "round"> = {}): void {
    progress.isHeldBack = false;
    this.#sender.replicate(progress, { ...sending, round: this.#round }, out);
  }
}

/**
 * True if a rejection is outdated, because the follower has since acknowledged that index or is being probed at another
 * one.
 */
function isStale(prevIndex: number, { match, next, state }: Progress): boolean {
  switch (state.kind) {
    case "probe":
      return prevIndex !== next - 1;
    case "replicate":
      return prevIndex <= match;
    case "snapshot":
      return true;
    default:
      return unreachable(state);
  }
}
