/** Computes a group's fault tolerance: how many voters it can lose, and which regions it needs for a quorum. */
import { downGroupOf, type GroupId, type HubId, type RegionId } from "../types.ts";
import { chooseVoters, domainOf, type Electable } from "../voting/choose-voters.ts";
import { inMillionths, requiredVotes } from "../voting/required-votes.ts";
import { MAX_VOTERS } from "../wire/log.ts";
import type { FederationHub } from "./federation-file.ts";

export interface GroupMember extends Electable {
  /** True if the member is up and able to vote. */
  readonly alive: boolean;
}

export interface RegionLoss {
  readonly region: RegionId;
  /** The live voters in this region. */
  readonly voters: readonly HubId[];
  /** Votes that would remain without this region. */
  readonly left: number;
}

export interface Survival {
  readonly group: GroupId;
  readonly members: readonly HubId[];
  readonly voters: readonly HubId[];
  readonly learners: readonly HubId[];
  readonly requiredVotes: number;
  /** Number of live voters. */
  readonly votes: number;
  /** Number of live voters that can fail at the same time without stopping writes. */
  readonly mayLose: number;
  /** True if all members are in one region, so that losing it takes down the whole group. */
  readonly inOneRegion: boolean;
  /** Regions whose loss would leave the remaining members without a quorum. */
  readonly atRisk: readonly RegionLoss[];
}

/**
 * Computes which failures a group tolerates. `threshold` is in millionths. `voters` defaults to the voters that the
 * group would choose.
 */
export function survivalOf(
  group: GroupId,
  members: readonly GroupMember[],
  threshold: number,
  voters: readonly HubId[] = chooseVoters(members, threshold).map(({ hubId }) => hubId),
): Survival {
  const voting = new Set(voters);
  const up = members.filter(({ hubId, alive }) => alive && voting.has(hubId));
  const needed = requiredVotes(voters.length, threshold);
  const regions = [...new Set(members.map(({ region }) => region))];
  const domains = [...new Set(members.map(domainOf))];
  return {
    group,
    members: members.map(({ hubId }) => hubId),
    voters,
    learners: members.filter(({ hubId }) => !voting.has(hubId)).map(({ hubId }) => hubId),
    requiredVotes: needed,
    votes: up.length,
    mayLose: Math.max(0, up.length - needed),
    inOneRegion: regions.length === 1,
    atRisk: regions.length === 1 ? [] : domains.map((region) => lossOf(region, up)).filter(({ left }) => left < needed),
  };
}

function lossOf(region: RegionId, up: readonly GroupMember[]): RegionLoss {
  const voters = up.filter((member) => domainOf(member) === region).map(({ hubId }) => hubId);
  return { region, voters, left: up.length - voters.length };
}

type PlacedHub = Pick<FederationHub, "id" | "region" | "tier" | "parent">;

export interface PlannedGroup {
  readonly id: GroupId;
  /** The members with the parent first, all assumed to be alive. */
  readonly members: readonly GroupMember[];
}

/** The groups that these hubs make up, in the order of their parents. */
export function plannedGroups(hubs: readonly PlacedHub[], domains?: ReadonlyMap<RegionId, RegionId>): PlannedGroup[] {
  return hubs.flatMap((parent) => {
    const id = downGroupOf(parent);
    if (id === null) return [];
    const members = [parent, ...hubs.filter((hub) => hub.parent === parent.id)];
    return [
      {
        id,
        members: members.map(({ id: hubId, region }) => ({
          hubId,
          region,
          isParent: hubId === parent.id,
          alive: true,
          failureDomain: domains?.get(region),
        })),
      },
    ];
  });
}

export interface SizeSurvival {
  readonly voters: number;
  readonly requiredVotes: number;
  readonly mayLose: number;
}

/** Returns the fault tolerance for each possible number of voters. `threshold` is from 0 to 1. */
export function survivalBySize(threshold: number): SizeSurvival[] {
  return Array.from({ length: MAX_VOTERS }, (_, index) => {
    const voters = index + 1;
    const needed = requiredVotes(voters, inMillionths(threshold));
    return { voters, requiredVotes: needed, mayLose: voters - needed };
  });
}
