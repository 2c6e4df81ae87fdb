/**
 * Quorum arithmetic for Raft configurations. A joint configuration needs a quorum of both voter sets (Raft thesis
 * §4.3).
 */
import type { HubId } from "../../../base/types.ts";
import { requiredVotes } from "../../../base/voting/required-votes.ts";
import type { Configuration, Replica } from "../../../base/wire/log.ts";

/** Returns the voter sets that must each agree: two in a joint configuration, otherwise one. */
export function voterSets({ voters, outgoing }: Configuration): readonly (readonly Replica[])[] {
  return outgoing === null ? [voters] : [voters, outgoing];
}

/** Returns all voters and learners, without duplicates. */
export function replicasOf({ voters, outgoing, learners }: Configuration): Replica[] {
  const all = new Map<HubId, Replica>();
  for (const member of [...voters, ...(outgoing ?? []), ...learners]) {
    if (!all.has(member.hubId)) all.set(member.hubId, member);
  }
  return [...all.values()];
}

export function isVoter(configuration: Configuration, hubId: HubId, replica: number): boolean {
  return voterSets(configuration).some((set) => set.some((one) => one.hubId === hubId && one.replica === replica));
}

/** Elections and reads need a majority of each voter set. A majority intersects every commit quorum. */
export function isMajority(configuration: Configuration, has: (member: Replica) => boolean): boolean {
  return voterSets(configuration).every((set) => set.filter(has).length >= majorityOf(set.length));
}

/** A commit needs the configured threshold of each voter set, which can exceed a majority. */
export function isCommitQuorum(configuration: Configuration, has: (member: Replica) => boolean): boolean {
  return voterSets(configuration).every(
    (set) => set.filter(has).length >= requiredVotes(set.length, configuration.threshold),
  );
}

/** Returns the highest index that a commit quorum has stored. */
export function storedByQuorum(configuration: Configuration, match: (member: Replica) => number): number {
  const each = voterSets(configuration).map((set) => {
    const matches = set.map(match).sort((a, b) => b - a);
    return matches[requiredVotes(set.length, configuration.threshold) - 1] ?? 0;
  });
  return Math.min(...each);
}

export interface QuorumView {
  readonly have: number;
  readonly need: number;
}

export function hasQuorum({ have, need }: QuorumView): boolean {
  return have >= need;
}

/** Returns the available and required votes of the voter set with the smallest margin. */
export function quorumView(configuration: Configuration, has: (member: Replica) => boolean): QuorumView {
  const views = voterSets(configuration).map((set) => ({
    have: set.filter(has).length,
    need: requiredVotes(set.length, configuration.threshold),
  }));
  return views.reduce((worst, view) => (view.have - view.need < worst.have - worst.need ? view : worst));
}

export function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}
