/** The follower role: stores the leader's entries (Raft §5.3) and tracks the commit index. */
import type { Context, Outbox } from "../../../base/machine/outbox.ts";
import { type HubId, invariant, type Millis } from "../../../base/types.ts";
import { DecodeError } from "../../../base/wire/codec.ts";
import { decodeSnapshot } from "../../../base/wire/log.ts";
import type { MessageOf } from "../../../base/wire/messages.ts";
import { isVoter } from "./configuration.ts";
import { FollowerTally } from "./follower-tally.ts";
import { type LogEntry, readLogEntry } from "./log.ts";
import type { RaftState, SnapshotKeeper } from "./raft-state.ts";
import { SnapshotAssembly } from "./snapshot-transfer.ts";

export class Following {
  readonly #s: RaftState;
  readonly #keeper: SnapshotKeeper;
  readonly #tally = new FollowerTally();
  readonly #assembly = new SnapshotAssembly();
  #heardAt: Millis = Number.NEGATIVE_INFINITY;
  #quiet = false;

  constructor(state: RaftState, keeper: SnapshotKeeper) {
    this.#s = state;
    this.#keeper = keeper;
  }

  get heardAt(): Millis {
    return this.#heardAt;
  }

  /** True if the leader has quiesced the group, so no heartbeats are expected. */
  get quiet(): boolean {
    return this.#quiet;
  }

  /** Leaves quiescence, so that heartbeats are expected again from `now`. */
  wake(now: Millis): void {
    this.#quiet = false;
    this.#heardAt = now;
  }

  reset(): void {
    this.#quiet = false;
    this.#heardAt = Number.NEGATIVE_INFINITY;
    this.#assembly.clear();
  }

  /** Handles a Raft message. Returns true if it completed the installation of a snapshot. */
  receive(from: HubId, message: MessageOf<"raft-append"> | MessageOf<"raft-snapshot">, ctx: Context): boolean {
    this.wake(ctx.now);
    if (message.kind === "raft-snapshot") return this.#install(from, message, ctx);
    this.#append(from, message, ctx);
    return false;
  }

  /** Handles another follower's acknowledgement of entries that contain this hub's commands. */
  peerAcknowledged(from: HubId, { term, from: replica, match }: MessageOf<"raft-appended">): void {
    if (!isVoter(this.#s.configuration, from, replica)) return;
    this.#tally.acknowledged(term, from, replica, match);
    this.#countCommitted();
  }

  #append(from: HubId, message: MessageOf<"raft-append">, out: Outbox): void {
    const s = this.#s;
    const { log } = s;
    const { prevIndex, prevTerm, round } = message;
    const entries = readEntries(message.entries);
    if (entries === null || !isInOrder(entries, prevTerm, log.entry(prevIndex)?.entry.at ?? 0, message.term)) {
      return out.log("error", "consensus_entry_unreadable", { group: s.group, from });
    }
    if (prevIndex >= log.snapshotIndex && log.termAt(prevIndex) !== prevTerm) {
      return prevIndex <= s.commit ? this.#contradicted(from, message, out) : this.#refuse(from, message, out);
    }
    const last = prevIndex + entries.length;
    if (!this.#store(prevIndex, entries, out)) return this.#contradicted(from, message, out);
    s.commit = Math.max(s.commit, Math.min(message.commit, last, log.lastIndex));
    s.leaderCommitted(message.commit);
    this.#quiet = message.quiesce && last === log.lastIndex && s.commit === last;
    this.#acknowledge(from, message, Math.max(last, Math.min(s.commit, log.lastIndex)), round, out);
  }

  #contradicted(from: HubId, message: MessageOf<"raft-append">, out: Outbox): void {
    this.#s.rival = { hubId: from, replica: message.from };
    out.log("error", "consensus_committed_contradicted", { group: this.#s.group, from });
  }

  /**
   * Stores entries, truncating any conflicting suffix. Returns false on a conflict with a committed entry, which no
   * valid leader causes.
   */
  #store(prevIndex: number, entries: readonly LogEntry[], out: Outbox): boolean {
    const s = this.#s;
    for (const [offset, added] of entries.entries()) {
      const index = prevIndex + 1 + offset;
      const here = s.log.termAt(index);
      // The copy of a sole voter can lead a term for the second time.
      if (index > s.log.snapshotIndex && here === added.entry.term && s.log.entry(index)?.entry.at !== added.entry.at)
        return false;
      if (index <= s.log.snapshotIndex || here === added.entry.term) continue;
      // The snapshot hides the entries before this one, so only its term can reveal a conflict with them.
      if (index <= s.commit || added.entry.term < s.log.snapshotTerm) return false;
      if (here !== undefined) s.truncate(index, out);
      invariant(s.log.lastIndex === index - 1, "a log has no gap");
      s.append(added, out);
    }
    return true;
  }

  /** Acknowledges to the leader and to the hubs that proposed the entries, which saves those hubs one hop. */
  #acknowledge(leader: HubId, message: MessageOf<"raft-append">, match: number, round: number, out: Outbox): void {
    const s = this.#s;
    const { from: leaderReplica, term } = message;
    invariant(match <= s.log.lastIndex, "a follower acknowledges only stored entries");
    out.send(leader, { kind: "raft-appended", ...s.envelope(leaderReplica), match, round });
    for (const proposer of message.proposers) {
      if (proposer === s.self || proposer === leader) continue;
      out.send(proposer, { kind: "raft-appended", ...s.envelope(0), match, round: 0 });
    }
    this.#tally.acknowledged(term, leader, leaderReplica, message.prevIndex + message.entries.length);
    this.#tally.acknowledged(term, s.self, s.replica, match);
    this.#countCommitted();
  }

  /**
   * Advances the commit index from acknowledgements. Uses the configuration at our match index, because later entries
   * may be from another leader.
   */
  #countCommitted(): void {
    const s = this.#s;
    const own = this.#tally.matchOf(s.term, s.self, s.replica);
    const counted = this.#tally.committed(s.term, s.log.configurationAt(own));
    const committed = Math.min(counted, own);
    if (committed > s.commit && s.log.termAt(committed) === s.term) s.commit = committed;
  }

  /**
   * Rejects an append with a conflict hint. The hint skips our entries with a term above `prevTerm`, which cannot match
   * the leader's log.
   */
  #refuse(from: HubId, { from: replica, prevIndex, prevTerm, round }: MessageOf<"raft-append">, out: Outbox): void {
    const s = this.#s;
    const index = s.log.lastOfTermUpTo(prevTerm, prevIndex);
    const conflictTerm = s.log.termAt(index) ?? 0;
    const agreed = { prevIndex, index, conflictTerm, round };
    out.send(from, { kind: "raft-append-refused", ...s.envelope(replica), ...agreed });
  }

  #install(from: HubId, message: MessageOf<"raft-snapshot">, out: Outbox): boolean {
    const s = this.#s;
    const answer = (match: number): void => {
      out.send(from, { kind: "raft-appended", ...s.envelope(message.from), match, round: message.round });
    };
    if (message.index <= s.commit) {
      answer(s.commit);
      return false;
    }
    const { offset, whole } = this.#assembly.take(message.term, message);
    if (whole === null) {
      const { index } = message;
      out.send(from, { kind: "raft-snapshot-ack", ...s.envelope(message.from), index, offset });
      return false;
    }
    this.#assembly.clear();
    const snapshot = decodeSnapshot(whole);
    const fits =
      !(snapshot instanceof DecodeError) && snapshot.index === message.index && snapshot.term <= message.term;
    if (!fits || !this.#keeper.restore(snapshot, whole)) {
      out.log("error", "consensus_snapshot_unreadable", { group: s.group, from });
      return false;
    }
    if (!s.install(snapshot)) out.persist({ table: "raft-truncate", group: s.group, from: snapshot.index + 1 });
    out.persist({ table: "raft-snapshot", group: s.group, upTo: snapshot.index, bytes: whole });
    answer(snapshot.index);
    return true;
  }
}

/** Checks that terms and timestamps never decrease, and that no entry has a term above the leader's. */
function isInOrder(entries: readonly LogEntry[], prevTerm: number, prevAt: Millis, term: number): boolean {
  let before = { term: prevTerm, at: prevAt };
  for (const { entry } of entries) {
    if (entry.term < before.term || entry.term > term || entry.at < before.at) return false;
    before = entry;
  }
  return true;
}

/** Returns null if any entry cannot be decoded, for example because the leader runs an incompatible build. */
function readEntries(encoded: readonly Uint8Array[]): LogEntry[] | null {
  const entries: LogEntry[] = [];
  for (const bytes of encoded) {
    const entry = readLogEntry(bytes);
    if (entry instanceof DecodeError) return null;
    entries.push(entry);
  }
  return entries;
}
