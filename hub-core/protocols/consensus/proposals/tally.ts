/** Counts the votes on a proposal. The result does not depend on their order. */
import { requiredVotes } from "../../../base/voting/required-votes.ts";
import { type CastVote, type Electorate, voterSetsOf } from "./proposal.ts";

export type Tally = "committed" | "rejected" | "open";

/**
 * A proposal commits with enough yes votes, and is rejected once it can no longer get them. A joint electorate needs
 * both voter sets.
 */
export function tally(electorate: Electorate, votes: readonly Pick<CastVote, "voter" | "vote">[]): Tally {
  const each = voterSetsOf(electorate).map((voters): Tally => {
    const required = requiredVotes(voters.length, electorate.threshold);
    const count = (vote: CastVote["vote"]) =>
      votes.filter((cast) => cast.vote === vote && voters.includes(cast.voter)).length;
    if (count("yes") >= required) return "committed";
    return voters.length - count("no") < required ? "rejected" : "open";
  });
  if (each.includes("rejected")) return "rejected";
  return each.every((half) => half === "committed") ? "committed" : "open";
}
