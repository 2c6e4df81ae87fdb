/** The consensus status of one group, with the field names of docs/reference/API.md. */

import type { HubId, Millis } from "../../base/types.ts";
import { requiredVotes } from "../../base/voting/required-votes.ts";
import type { Consensus } from "./consensus.ts";
import { whyNoWrites } from "./obstacles.ts";

export interface GroupStatus {
  readonly role: "leader" | "candidate" | "follower" | "learner" | "none";
  readonly term: number;
  readonly leader: HubId | null;
  readonly voters: readonly HubId[];
  readonly learners: readonly HubId[];
  /** The old voters during a joint configuration, otherwise null. */
  readonly outgoing: readonly HubId[] | null;
  readonly threshold: number;
  readonly required_votes: number;
  /** Reachable and required votes, as this hub sees them. */
  readonly quorum: { readonly have: number; readonly need: number };
  /** Present while this hub cannot write to the group. Names the cause, the awaited hubs and the remedy. */
  readonly cannot_write?: string;
  readonly commit_index: number;
  readonly applied_index: number;
  readonly log_entries: number;
  readonly snapshot_index: number;
  readonly quiesced: boolean;
}

export function statusOf(consensus: Consensus, now: Millis): GroupStatus {
  const { raft, replication } = consensus;
  const { state } = raft;
  const { voters, learners, outgoing } = state.configuration;
  const name = ({ hubId }: { readonly hubId: HubId }): HubId => hubId;
  const cause = whyNoWrites(consensus, now);
  return {
    role: state.lineage === 0 ? "none" : consensus.votes ? raft.role.kind : "learner",
    term: state.term,
    leader: state.leader,
    voters: voters.map(name),
    learners: learners.map(name),
    outgoing: outgoing?.map(name) ?? null,
    threshold: state.configuration.threshold / 1_000_000,
    required_votes: voters.length === 0 ? 0 : requiredVotes(voters.length, state.configuration.threshold),
    quorum: raft.quorum(now),
    ...(cause !== null && { cannot_write: cause }),
    commit_index: state.commit,
    applied_index: replication.applied,
    log_entries: state.log.length,
    snapshot_index: state.log.snapshotIndex,
    quiesced: raft.quiet,
  };
}
