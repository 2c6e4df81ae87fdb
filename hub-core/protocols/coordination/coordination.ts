/**
 * Tracks the coordinator of each of this hub's groups, which is the Raft leader with the highest term. Election results
 * may arrive late, twice or out of order, so older terms are ignored.
 */
import type { Context, Outbox } from "../../base/machine/outbox.ts";
import {
  type DurationMs,
  downGroupOf,
  type GroupId,
  type HubId,
  type HubIdentity,
  type Millis,
  upGroupOf,
} from "../../base/types.ts";

/** The outcome of an election: one leader per term. */
export interface Led {
  readonly leader: HubId;
  readonly term: number;
}

/** The last known coordinator of a group. */
export interface ElectionResult extends Led {
  readonly group: GroupId;
  /** The group's configured coordinator. */
  readonly parent: HubId;
  readonly since: Millis;
  /** When the group lost its leader, or null while it has one. */
  readonly leaderlessSince: Millis | null;
}

/**
 * How long the last coordinator keeps its role while the group has no leader. Elections are normally faster. An overlap
 * with the successor is harmless, because the higher term wins.
 */
export const LAPSE_MS: DurationMs = 10_000;

export class Coordination {
  readonly #self: HubId;
  readonly #parents = new Map<GroupId, HubId>();
  readonly #standings = new Map<GroupId, ElectionResult>();

  constructor(self: HubIdentity) {
    this.#self = self.hubId;
    const up = upGroupOf(self);
    const down = downGroupOf(self);
    if (up !== null && self.parent !== null) this.#parents.set(up, self.parent);
    if (down !== null) this.#parents.set(down, self.hubId);
  }

  /**
   * Records a group's current leader, or null if none is known. Groups that this hub is not configured for are ignored.
   */
  led(group: GroupId, fact: Led | null, ctx: Context): void {
    const { now } = ctx;
    const parent = this.#parents.get(group);
    if (parent === undefined) return;
    const known = this.#standings.get(group);
    if (fact === null) {
      if (known?.leaderlessSince === null) this.#put({ ...known, leaderlessSince: now }, ctx);
      return;
    }
    if (known && fact.term < known.term) return;
    if (known?.term === fact.term && known.leader !== fact.leader) {
      ctx.log("error", "two_leaders_in_a_term", { group, term: fact.term, first: known.leader, second: fact.leader });
      return;
    }
    if (known?.term === fact.term && known.leaderlessSince === null) return;
    const since = known?.leader === fact.leader && !hasLapsed(known, now) ? known.since : now;
    this.#put({ ...fact, group, parent, since, leaderlessSince: null }, ctx);
    ctx.log("info", "coordinator_elected", {
      group,
      coordinator: fact.leader,
      term: fact.term,
      acting: fact.leader !== parent,
    });
  }

  /** Call when a group's log is replaced, because the terms of two logs cannot be compared. */
  forget(group: GroupId, out: Outbox): void {
    if (this.#standings.delete(group)) out.notify({ kind: "coordinator-changed", group });
  }

  /** Returns the group's coordinator, or undefined before the first election result. */
  standing(group: GroupId): ElectionResult | undefined {
    return this.#standings.get(group);
  }

  /**
   * Returns the groups that this hub coordinates, including those that it led last and that have been leaderless for
   * less than `LAPSE_MS`.
   */
  held(now: Millis): ElectionResult[] {
    return [...this.#standings.values()].filter(
      (standing) => standing.leader === this.#self && !hasLapsed(standing, now),
    );
  }

  /** Returns when the next of this hub's coordinator roles expires. */
  lapsesAt(now: Millis): Millis {
    let next = Number.POSITIVE_INFINITY;
    for (const { leaderlessSince } of this.held(now)) {
      if (leaderlessSince !== null) next = Math.min(next, leaderlessSince + LAPSE_MS);
    }
    return next;
  }

  #put(standing: ElectionResult, out: Outbox): void {
    this.#standings.set(standing.group, standing);
    out.notify({ kind: "coordinator-changed", group: standing.group });
  }
}

function hasLapsed({ leaderlessSince }: ElectionResult, now: Millis): boolean {
  return leaderlessSince !== null && now >= leaderlessSince + LAPSE_MS;
}
