/** Error replies for proposals and votes. */
import { type Reply, refused } from "../../../base/problem.ts";
import { isoTime } from "../../../base/time/iso-time.ts";
import type { HubId, Millis } from "../../../base/types.ts";
import type { Vote } from "../../../base/wire/log.ts";
import type { Proposal } from "./proposal.ts";

export function proposalUnknown(proposalId: string): Reply<never> {
  const detail = `There is no proposal "${proposalId}" in this group, or it was decided so long ago that it is no longer kept.`;
  return refused(404, "proposal_unknown", detail);
}

export function notJson(key: string): Reply<never> {
  return refused(400, "invalid_value", `The value for "${key}" is not JSON.`);
}

export function proposalExists(proposalId: string): Reply<never> {
  return refused(409, "proposal_exists", `Proposal "${proposalId}" already exists. Use another id.`);
}

/** Builds the 429 reply. `freesAt` is when the next pending proposal expires, or Infinity if none is pending. */
export function tooManyProposals(
  limits: Readonly<Record<string, { used: number; max: number }>>,
  freesAt: Millis,
): Reply<never> {
  const detail =
    "This group has reached its limit of pending proposals. Vote on them, withdraw some (DELETE /api/consensus/proposals/{id}), or wait until they expire.";
  return refused(429, "too_many_proposals", detail, {
    limits,
    ...(freesAt < Infinity && { frees_at: isoTime(freesAt) }),
  });
}

export function notAVoter(hub: HubId, { proposalId, electorate }: Proposal): Reply<never> {
  const voters = [...new Set([...electorate.voters, ...(electorate.outgoing ?? [])])].sort();
  const detail = `${hub} has no vote in "${proposalId}": its voters are ${voters.join(", ")}.`;
  return refused(403, "not_a_voter", detail, { voters });
}

export function notItsVote(hub: HubId, voter: HubId): Reply<never> {
  return refused(
    403,
    "not_a_voter",
    `${hub} cannot vote for ${voter}: a hub can only cast its own vote. Send the vote to ${voter}.`,
  );
}

export function alreadyDecided({ proposalId, state }: Proposal): Reply<never> {
  return refused(409, "already_decided", `"${proposalId}" is already ${state} and cannot be changed.`, { state });
}

export function alreadyVoted(voter: HubId, vote: Vote, { proposalId }: Proposal): Reply<never> {
  const detail = `${voter} has already voted ${vote} on "${proposalId}". A vote cannot be changed.`;
  return refused(409, "already_voted", detail, { vote });
}
