/** The local record of one member, and the precedence of membership updates. */
import type { HubIdentity, Millis } from "../../base/types.ts";
import { isGone, type Leadership, type MemberState } from "../../base/wire/catalog.ts";
import type { Coordinate } from "../../base/wire/membership-messages.ts";
import type { Suspicion } from "./suspicion.ts";

export interface Member {
  readonly identity: HubIdentity;
  /** SWIM incarnation number. Only the member itself increments it. */
  readonly incarnation: number;
  /** Random id that the hub generates each time it starts. */
  readonly instance: number;
  readonly state: MemberState;
  /** When the member entered its current state. */
  readonly since: Millis;
  /** Time of the last frame from the member, or of the last successful indirect probe. */
  readonly lastHeardAt: Millis;
  /** The member's Vivaldi coordinate, or null until one is received. */
  readonly coordinate: Coordinate | null;
  /** Set if the member is an acting coordinator that replaces its parent in this group. Null for regular members. */
  readonly standsIn: Leadership | null;
  /** Set exactly while the state is `suspect`. */
  readonly suspicion: Suspicion | null;
}

/** Precedence of states with the same incarnation. `left` is highest, because the member announces it itself. */
const RANK: Record<MemberState, number> = { joining: 0, alive: 1, suspect: 2, failed: 3, left: 4 };

export interface Claim {
  readonly incarnation: number;
  readonly state: MemberState;
}

/**
 * True if `claim` overrides `known`. The order is total, so merging does not depend on the order of arrival (SWIM
 * §4.2).
 */
export function supersedes(claim: Claim, known: Claim): boolean {
  if (claim.incarnation !== known.incarnation) return claim.incarnation > known.incarnation;
  return RANK[claim.state] > RANK[known.state];
}

/** True unless the member has failed or left. Live members count for the overlay, quorums and capacity. */
export function isLive(state: MemberState): boolean {
  return !isGone(state);
}
