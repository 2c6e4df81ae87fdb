/** Chooses a group's Raft voters deterministically when it has more members than voter seats. */
import { MAX_VOTERS } from "../wire/log.ts";
import type { HubId, RegionId } from "./types.ts";

export interface Electable {
  readonly hubId: HubId;
  readonly region: RegionId;
  readonly isParent: boolean;
  /** The region with which the member fails, because the platform runs both in one place. Defaults to its own. */
  readonly failureDomain?: RegionId | undefined;
}

/**
 * Picks the parent first and then one hub per failure domain in turn, so that an outage costs as few votes as possible.
 * The regions of a domain take turns too, and ties are broken by id. The result is in order of selection and does not
 * depend on the order of `members`.
 */
export function chooseVoters(members: readonly Electable[], max = MAX_VOTERS): HubId[] {
  const sorted = [...members].sort((a, b) => parentFirst(a, b) || byId(a, b));
  const byRegion = inTurns(sorted, ({ region }) => region);
  return inTurns(byRegion, domainOf)
    .slice(0, max)
    .map(({ hubId }) => hubId);
}

export function domainOf({ failureDomain, region }: Electable): RegionId {
  return failureDomain ?? region;
}

/** Returns the first member of each place, then the second of each, and so on. Otherwise it keeps the order. */
function inTurns(members: readonly Electable[], placeOf: (member: Electable) => RegionId): Electable[] {
  const seen = new Map<RegionId, number>();
  return members
    .map((member) => {
      const turn = seen.get(placeOf(member)) ?? 0;
      seen.set(placeOf(member), turn + 1);
      return { member, turn };
    })
    .sort((a, b) => a.turn - b.turn)
    .map(({ member }) => member);
}

function parentFirst(a: Electable, b: Electable): number {
  return Number(b.isParent) - Number(a.isParent);
}

function byId(a: Electable, b: Electable): number {
  return a.hubId < b.hubId ? -1 : a.hubId > b.hubId ? 1 : 0;
}
