/** Chooses a group's Raft voters deterministically when it has more members than voter seats. */
import { MAX_VOTERS } from "../wire/log.ts";
import type { HubId, RegionId } from "./types.ts";

export interface Electable {
  readonly hubId: HubId;
  readonly region: RegionId;
  readonly isParent: boolean;
}

interface Ranked extends Electable {
  /** The member's position within its region, starting at 0. */
  readonly rank: number;
}

/**
 * Picks the parent first and then one hub per region in turn, breaking ties by id, so that losing a region costs as few
 * votes as possible. The result is in order of selection and does not depend on the order of `members`.
 */
export function chooseVoters(members: readonly Electable[], max = MAX_VOTERS): HubId[] {
  return ranked(members)
    .sort((a, b) => parentFirst(a, b) || a.rank - b.rank || byId(a, b))
    .slice(0, max)
    .map(({ hubId }) => hubId);
}

function ranked(members: readonly Electable[]): Ranked[] {
  const seen = new Map<RegionId, number>();
  return [...members]
    .sort((a, b) => parentFirst(a, b) || byId(a, b))
    .map((member) => {
      const rank = seen.get(member.region) ?? 0;
      seen.set(member.region, rank + 1);
      return { ...member, rank };
    });
}

function parentFirst(a: Electable, b: Electable): number {
  return Number(b.isParent) - Number(a.isParent);
}

function byId(a: Electable, b: Electable): number {
  return a.hubId < b.hubId ? -1 : a.hubId > b.hubId ? 1 : 0;
}
