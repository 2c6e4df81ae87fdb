/** Extracts one group's members from a hub's status. */
import type { MemberState } from "../../../../hub-core/base/wire/catalog.ts";

export interface Member {
  readonly hub_id: string;
  readonly state: MemberState;
  readonly incarnation: number;
  /** This and the following fields are null if the member is known only from the catalog. */
  readonly since_at: string | null;
  readonly last_heard_at: string | null;
  readonly rtt_ms: number | null;
  readonly loss: number | null;
  readonly suspicion: {
    readonly accusers: readonly string[];
    readonly silent_since_at: string;
    readonly fails_at: string;
  } | null;
}

/** The member fields that the catalog provides. */
export type Known = Pick<Member, "hub_id" | "state" | "incarnation">;

export function memberFrom({ hub_id, state, incarnation }: Known): Member {
  return { hub_id, state, incarnation, since_at: null, last_heard_at: null, rtt_ms: null, loss: null, suspicion: null };
}

/**
 * Returns null if the hub is not in the group. Omits former acting coordinators, which left this group but are alive.
 */
export function membersOf(status: object, group: string, alive: ReadonlySet<string>): readonly Member[] | null {
  const { groups } = status as { readonly groups?: Readonly<Record<string, { readonly members: readonly Member[] }>> };
  const members = groups?.[group]?.members;
  if (!members) return null;
  const theirs = members.filter(({ hub_id, state }) => state !== "left" || !alive.has(hub_id));
  return theirs.sort((a, b) => a.hub_id.localeCompare(b.hub_id));
}
