/** Formats proposals for the API (docs/reference/API.md, "Consensus"). */
import { parseExactly } from "../../../base/json/exact-json.ts";
import { pageSize } from "../../../base/page-size.ts";
import { answered, type Reply } from "../../../base/problem.ts";
import { isoTime } from "../../../base/time/iso-time.ts";
import type { GroupId, HubId, Json } from "../../../base/types.ts";
import { asThreshold, requiredVotes } from "../../../base/voting/required-votes.ts";
import type { Vote } from "../../../base/wire/log.ts";
import { type Proposal, sizeOf } from "./proposal.ts";

/** Soft limit on the page size. The proposal that exceeds it is the last of its page. */
const MAX_PAGE_BYTES = 1_024 * 1_024;

export interface ProposalPage {
  readonly state?: "active" | "decided" | undefined;
  readonly cursor?: string | undefined;
  readonly limit?: number | undefined;
}

export interface VoteAnswer {
  readonly hub_id: HubId;
  readonly vote: Vote;
  readonly reason?: string;
  readonly at: string;
  readonly by: "operator" | "hub";
}

export interface ProposalAnswer {
  readonly proposal_id: string;
  readonly group: GroupId;
  readonly proposer: HubId;
  readonly kind: Proposal["kind"];
  readonly key: string;
  readonly value: Json;
  /** The version that the key must have for the proposal to commit. Replies to writes omit it. */
  readonly expect?: { readonly version: number };
  readonly state: Proposal["state"];
  readonly threshold: number;
  readonly required_votes: number;
  readonly voters: readonly HubId[];
  /** The previous voters, if the proposal was opened during a change of voters. They must agree too. */
  readonly joint?: { readonly voters: readonly HubId[]; readonly required_votes: number };
  readonly votes: readonly VoteAnswer[];
  readonly created_at: string;
  readonly expires_at: string;
  readonly decided_at?: string;
  readonly index?: number;
  readonly reason?: string;
}

export type ProposalWithoutValue = Omit<ProposalAnswer, "value">;

export interface ProposalList {
  readonly proposals: readonly ProposalAnswer[];
  readonly next_cursor: string | null;
}

export interface ProposalsOfGroup {
  readonly group: GroupId;
  readonly proposals: Iterable<Proposal>;
}

/** Formats a proposal without its value. This form is cached as the reply to a command. */
export function proposalSummary(proposal: Proposal, group: GroupId): ProposalWithoutValue {
  const { proposalId, proposer, kind, key, state, electorate, votes, openedAt, expiresAt, decided, reason } = proposal;
  const { voters, outgoing, threshold } = electorate;
  return {
    proposal_id: proposalId,
    group,
    proposer,
    kind,
    key,
    state,
    threshold: asThreshold(threshold),
    required_votes: requiredVotes(voters.length, threshold),
    voters,
    ...(outgoing && {
      joint: { voters: outgoing, required_votes: requiredVotes(outgoing.length, threshold) },
    }),
    votes: votes.map(({ voter, vote, reason: why, at, byOperator }) => ({
      hub_id: voter,
      vote,
      ...(why !== null && { reason: why }),
      at: isoTime(at),
      by: byOperator ? "operator" : "hub",
    })),
    created_at: isoTime(openedAt),
    expires_at: isoTime(expiresAt),
    ...(decided && { decided_at: isoTime(decided.at), index: decided.index }),
    ...(reason !== null && { reason }),
  };
}

export function proposalAnswer(proposal: Proposal, group: GroupId): ProposalAnswer {
  const { value, expect } = proposal;
  return { ...proposalSummary(proposal, group), value: parseExactly(value), ...(expect && { expect }) };
}

/** Returns one page of the proposals of all groups, newest first. */
export function listProposals(
  groups: Iterable<ProposalsOfGroup>,
  { state, cursor, limit }: ProposalPage,
): Reply<ProposalList> {
  const after = cursor === undefined ? null : parseCursor(cursor);
  const found = [...groups]
    .flatMap(({ group, proposals }) => [...proposals].map((proposal) => ({ group, proposal })))
    .filter(({ proposal }) => state === undefined || (state === "active") === (proposal.state === "pending"))
    .filter(({ proposal }) => after === null || newestFirst(after, proposal) < 0)
    .sort((a, b) => newestFirst(a.proposal, b.proposal));
  const page: typeof found = [];
  let bytes = 0;
  for (const one of found) {
    if (page.length === pageSize(limit) || bytes > MAX_PAGE_BYTES) break;
    page.push(one);
    bytes += sizeOf(one.proposal);
  }
  const last = page.at(-1)?.proposal;
  return answered({
    proposals: page.map(({ proposal, group }) => proposalAnswer(proposal, group)),
    next_cursor: page.length < found.length && last ? `${last.openedAt}/${last.proposalId}` : null,
  });
}

type Place = Pick<Proposal, "openedAt" | "proposalId">;

function newestFirst(a: Place, b: Place): number {
  if (a.openedAt !== b.openedAt) return b.openedAt - a.openedAt;
  if (a.proposalId === b.proposalId) return 0;
  return a.proposalId < b.proposalId ? 1 : -1;
}

/** Parses a cursor as a position in the sort order. Any string is accepted, even one that no page returned. */
function parseCursor(cursor: string): Place {
  const [openedAt = "", ...rest] = cursor.split("/");
  return { openedAt: Number(openedAt) || 0, proposalId: rest.join("/") };
}
