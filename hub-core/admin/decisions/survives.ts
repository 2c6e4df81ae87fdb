import { survivalOf } from "../../base/config/index.ts";
import { downGroupOf, type GroupId, type HubId, type RegionId } from "../../base/types.ts";
import { domainOf } from "../../base/voting/choose-voters.ts";
import { isGone } from "../../base/wire/catalog.ts";
import { GLOBAL_GROUP } from "../../base/wire/log.ts";
import type { AdminParts, GroupView } from "../hub-parts.ts";

export interface GroupSurvives {
  readonly group: GroupId;
  readonly voters: readonly HubId[];
  readonly required_votes: number;
  /** Number of live voters. */
  readonly votes: number;
  /** Number of live voters that can fail at the same time without stopping writes. */
  readonly may_lose: number;
  /** Regions whose loss would cost the quorum; null if the whole group is in one region. */
  readonly regions_at_risk: readonly RegionId[] | null;
  /**
   * Sets of regions that Cloudflare runs in one place, and whose joint loss would cost the quorum. Absent if there are
   * none. They are not part of `regions_at_risk`, because an update or a removal stops only one region.
   */
  readonly colocated_at_risk?: readonly (readonly RegionId[])[];
}

/**
 * Returns a group's current fault tolerance. `threshold` is in millionths. `voters` defaults to those that the group
 * would choose.
 */
export function survives(
  { id, membership }: Pick<GroupView, "id" | "membership">,
  threshold: number,
  voters?: readonly HubId[],
  failureDomains?: ReadonlyMap<RegionId, RegionId>,
): GroupSurvives {
  const members = membership
    .members()
    .filter(({ identity, state }) => state !== "left" || voters?.includes(identity.hubId))
    .map(({ identity, state }) => ({
      hubId: identity.hubId,
      region: identity.region,
      isParent: downGroupOf(identity) === id,
      alive: !isGone(state),
    }));
  const survival = survivalOf(id, members, threshold, voters);
  const placed = members.map((member) => ({ ...member, failureDomain: failureDomains?.get(member.region) }));
  const regionsIn = (domain: RegionId): RegionId[] =>
    [...new Set(placed.filter((member) => domainOf(member) === domain).map(({ region }) => region))].sort();
  const { atRisk } = survivalOf(id, placed, threshold, survival.voters);
  const colocated = atRisk.map(({ region }) => regionsIn(region)).filter(({ length }) => length > 1);
  return {
    group: id,
    voters: survival.voters,
    required_votes: survival.requiredVotes,
    votes: survival.votes,
    may_lose: survival.mayLose,
    regions_at_risk: survival.inOneRegion ? null : survival.atRisk.map(({ region }) => region),
    ...(colocated.length > 0 && { colocated_at_risk: colocated }),
  };
}

/** True if the global group would lose its quorum without this region, and so could not even change its voters. */
export function isRequiredForQuorum(
  { groups, agreement }: Pick<AdminParts, "groups" | "agreement">,
  region: RegionId,
): boolean {
  const group = groups.find(({ id }) => id === GLOBAL_GROUP);
  const configuration = agreement.of(GLOBAL_GROUP)?.raft.state.configuration;
  if (!group || !configuration) return false;
  const voters = configuration.voters.map(({ hubId }) => hubId);
  const { regions_at_risk: needed } = survives(group, configuration.threshold, voters);
  return needed === null
    ? group.membership.members().some(({ identity, state }) => state !== "left" && identity.region === region)
    : needed.includes(region);
}
