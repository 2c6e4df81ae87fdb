/** An independent implementation of the quorum rules, against which the hubs are checked. */
import { type Configuration, MAX_VOTERS, type Replica } from "../../../hub-core/base/wire/log.ts";

const MILLION = 1_000_000;

export function majority(voters: number): number {
  let votes = 0;
  while (2 * votes <= voters) votes += 1;
  return votes;
}

/** The least number that is a majority and at least the threshold's share. */
export function commitVotes(voters: number, millionths: number): number {
  let votes = majority(voters);
  while (votes < voters && votes * MILLION < voters * millionths) votes += 1;
  return votes;
}

/** The sets of voters that must each agree. */
export function halvesOf({ voters, outgoing }: Configuration): readonly (readonly Replica[])[] {
  return outgoing === null ? [voters] : [voters, outgoing];
}

/** Describes a voter set that lacks a quorum, or returns null if all have one. */
export function shortOf(
  configuration: Configuration,
  needed: (voters: number) => number,
  isSo: (voter: Replica) => boolean,
): string | null {
  for (const voters of halvesOf(configuration)) {
    const have = voters.filter(isSo).length;
    const need = needed(voters.length);
    if (have < need) return `${have} of ${voters.map(({ hubId }) => hubId).join(", ")}, where ${need} are needed`;
  }
  return null;
}

/**
 * The number of voters of a settled group. The simulated hubs use the default threshold, and only the global hub
 * shares its region with another member of the global group. That member votes unless it would make the group survive
 * the loss of fewer regions.
 */
export function settledVoters(members: readonly { readonly identity: { readonly region: string } }[]): number {
  const regions = new Set(members.map(({ identity }) => identity.region)).size;
  return Math.min(MAX_VOTERS, [3, 5, 6].includes(regions) ? regions : members.length);
}
