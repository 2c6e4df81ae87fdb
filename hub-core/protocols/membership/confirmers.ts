/**
 * Chooses the members that confirm a suspicion: the suspect's nearest unsuspected neighbours on each
 * ring. Every member can compute them locally, and during a partition they end up on that member's own side.
 */
import type { HubId } from "../../base/types.ts";
import { isLive } from "./member.ts";
import type { Roster } from "./roster.ts";

/** Number of independent accusers that fully confirm a suspicion, if the group has that many. */
export const MAX_ACCUSERS_NEEDED = 3;

export function confirmersOf(suspect: HubId, roster: Roster): readonly HubId[] {
  return roster.overlay.nearest(suspect, (other) => {
    const state = roster.get(other)?.state;
    return state !== undefined && isLive(state) && state !== "suspect";
  });
}

export function accusersNeeded(confirmers: readonly HubId[]): number {
  return Math.max(1, Math.min(MAX_ACCUSERS_NEEDED, confirmers.length));
}
