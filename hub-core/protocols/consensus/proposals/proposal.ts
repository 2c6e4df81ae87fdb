/** The replicated record of a proposal. Its voters and threshold are fixed when it is created. */
import type { HubId, Millis } from "../../../base/types.ts";
import { MILLION, requiredVotes } from "../../../base/voting/required-votes.ts";
import { id } from "../../../base/wire/catalog.ts";
import { bool, type Decoded, list, nullable, oneOf, struct, text, uint } from "../../../base/wire/codec.ts";
import {
  type Configuration,
  KEY_BYTES,
  MAX_VOTERS,
  PROPOSAL_KINDS,
  REASON_BYTES,
  SMALL_VALUE_BYTES,
  VOTES,
} from "../../../base/wire/log.ts";

export const PROPOSAL_STATES = ["pending", "committed", "rejected", "expired"] as const;
export type ProposalState = (typeof PROPOSAL_STATES)[number];

export const castVote = struct({
  voter: id,
  vote: oneOf(VOTES),
  reason: nullable(text(REASON_BYTES)),
  at: uint,
  byOperator: bool,
});
export type CastVote = Decoded<typeof castVote>;

/**
 * The voters of a proposal. In a joint configuration, `outgoing` holds the old voters, which must also agree (Raft
 * thesis §4.3).
 */
const electorate = struct({
  voters: list(id, MAX_VOTERS),
  outgoing: nullable(list(id, MAX_VOTERS)),
  /** Required share of yes votes, in millionths. */
  threshold: uint,
});
export type Electorate = Decoded<typeof electorate>;

export const proposal = struct({
  proposalId: id,
  proposer: id,
  kind: oneOf(PROPOSAL_KINDS),
  key: text(KEY_BYTES),
  /** The proposed value, encoded as JSON. */
  value: text(SMALL_VALUE_BYTES),
  expect: nullable(struct({ version: uint })),
  electorate,
  state: oneOf(PROPOSAL_STATES),
  /** The votes cast so far, in log order. */
  votes: list(castVote, 2 * MAX_VOTERS),
  openedAt: uint,
  expiresAt: uint,
  decided: nullable(struct({ at: uint, index: uint })),
  /** The reason for a rejection. */
  reason: nullable(text(128)),
});
/** Proposals are immutable. A vote or a decision creates a new object. */
export type Proposal = Decoded<typeof proposal>;

/** Builds the electorate from a Raft configuration. The requested threshold is raised to at least the group's. */
export function electorateOf({ voters, outgoing, threshold }: Configuration, asked: number): Electorate {
  return {
    voters: distinct(voters),
    outgoing: outgoing && distinct(outgoing),
    threshold: Math.min(MILLION, Math.max(threshold, asked)),
  };
}

/** Returns the voter sets that must each agree: two in a joint configuration, otherwise one. */
export function voterSetsOf({ voters, outgoing }: Electorate): readonly (readonly HubId[])[] {
  return outgoing === null ? [voters] : [voters, outgoing];
}

export function mayVote(electorate: Electorate, hub: HubId): boolean {
  return voterSetsOf(electorate).some((voters) => voters.includes(hub));
}

/** True if committing a log entry already takes as many votes as this electorate requires. */
export function decidedByCommit(electorate: Electorate, { threshold }: Configuration): boolean {
  return voterSetsOf(electorate).every(
    ({ length }) => requiredVotes(length, electorate.threshold) <= requiredVotes(length, threshold),
  );
}

/** Approximate size of a proposal, as counted against the byte limits. */
export function sizeOf({ key, value, votes }: Proposal): number {
  return key.length + value.length + votes.reduce((sum, { reason }) => sum + (reason?.length ?? 0), 0);
}

export function decide(
  proposal: Proposal,
  state: Exclude<ProposalState, "pending">,
  reason: string | null,
  { at, index }: { readonly at: Millis; readonly index: number },
): Proposal {
  return { ...proposal, state, reason, decided: { at, index } };
}

function distinct(replicas: Configuration["voters"]): readonly HubId[] {
  return [...new Set(replicas.map(({ hubId }) => hubId))];
}
