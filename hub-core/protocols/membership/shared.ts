/** State and helper functions shared by the parts of `Membership`. */

import type { MembershipConfig } from "../../base/config/hub-config.ts";
import type { Context } from "../../base/machine/outbox.ts";
import type { Random } from "../../base/random.ts";
import type { Metrics } from "../../base/telemetry/metrics.ts";
import type { Beat } from "../../base/time/beat.ts";
import type { GroupId, HubId, HubIdentity, Millis } from "../../base/types.ts";
import type { Leadership } from "../../base/wire/catalog.ts";
import {
  type Coordinate,
  type Evidence,
  MAX_PIGGYBACK,
  type MemberUpdate,
} from "../../base/wire/membership-messages.ts";
import type { Awareness } from "./awareness.ts";
import type { BroadcastQueue } from "./broadcast-queue.ts";
import type { Contacts } from "./contacts.ts";
import type { Isolation } from "./isolation.ts";
import type { PeerLink } from "./peer-link.ts";
import type { Roster } from "./roster.ts";
import type { Vivaldi } from "./vivaldi.ts";

/** The reason why opening a link failed. */
export type DialFailure = "refused" | "timeout" | "unauthorized" | "unreachable";

export interface MembershipOptions {
  readonly group: GroupId;
  readonly self: HubIdentity;
  /** Set if this hub is an acting coordinator that replaces its parent in this group. */
  readonly standsIn: Leadership | null;
  /** False for a hub that we already monitor in another shared group. This group neither links to it nor probes it. */
  readonly meets: (hub: HubIdentity) => boolean;
  /** The configured seeds. They are redialled for as long as this hub runs. */
  readonly seeds: ReadonlySet<HubId>;
  readonly incarnation: number;
  /** Random id that this hub generates each time it starts. */
  readonly instance: number;
  /** Maximum number of child hubs. The group's coordinator enforces it. */
  readonly capacity: number;
  readonly config: MembershipConfig;
  readonly beat: Beat;
  readonly maxNeighbours: number;
  /** True for a member whose address must stay stored after it has left, because a quorum may need it. */
  readonly isNeeded?: (hubId: HubId) => boolean;
  /** Persists and returns a new incarnation number of at least `atLeast`. */
  readonly raiseIncarnation: (atLeast: number) => number;
  readonly random: Random;
  readonly metrics: Metrics;
}

export interface Shared {
  readonly options: MembershipOptions;
  readonly selfId: HubId;
  /** The parent whose child limit this hub enforces: this hub itself, or the parent that it acts for. */
  readonly leads: { parent: HubId };
  readonly roster: Roster;
  readonly links: Map<HubId, PeerLink>;
  readonly contacts: Contacts;
  readonly broadcasts: BroadcastQueue;
  readonly awareness: Awareness;
  readonly isolation: Isolation;
  readonly vivaldi: Vivaldi;
}

/** Callback with which the failure detector raises a suspicion. */
export type Accuse = (suspect: HubId, evidence: Evidence, silentSince: Millis, ctx: Context) => void;

/** Returns the data to piggyback on a ping or ack to `peer`: membership updates, and our coordinate if it is due. */
export function piggyback(
  { roster, links, broadcasts, vivaldi }: Shared,
  peer: HubId,
  now: Millis,
): { coordinate: Coordinate | null; updates: MemberUpdate[] } {
  const coordinate = links.get(peer)?.coordinateDue(vivaldi.coordinate, now) ?? null;
  const updates = broadcasts.piggyback(roster.live, now);
  const aboutPeer = updateToRefute(roster, peer, now);
  if (aboutPeer) updates.splice(MAX_PIGGYBACK - 1, updates.length, aboutPeer);
  return { coordinate, updates };
}

/** Returns the `suspect` or `failed` update that the member needs to refute, or null if there is none. */
function updateToRefute(roster: Roster, id: HubId, now: Millis): MemberUpdate | null {
  const member = roster.get(id);
  if (!member) return null;
  const { incarnation, suspicion, state } = member;
  switch (state) {
    case "suspect": {
      const from = suspicion?.accusers[0];
      if (!suspicion || from === undefined) return null;
      const silentMs = Math.max(0, now - suspicion.silentSince);
      return { kind: "suspect", hubId: id, incarnation, from, evidence: "silence", silentMs };
    }
    case "failed":
      return { kind: "failed", hubId: id, incarnation };
    case "joining":
    case "alive":
    case "left":
      return null;
  }
}

/** Notifies a linked peer if it is suspected or considered failed, so that it can refute that. */
export function notifySuspect({ links, roster }: Shared, peer: HubId, ctx: Context): void {
  const link = links.get(peer);
  const update = updateToRefute(roster, peer, ctx.now);
  if (!link || !update) return;
  link.notifiedAt = ctx.now;
  ctx.send(peer, { kind: "news", updates: [update] });
}

/**
 * Describes a member as an update. A suspect is reported as alive, because suspicions spread only as accusations that
 * name their accuser.
 */
export function announcementOf({ roster }: Shared, id: HubId): MemberUpdate | null {
  const member = roster.get(id);
  if (!member) return null;
  const { identity, incarnation, instance, coordinate, state, standsIn } = member;
  switch (state) {
    case "joining":
    case "alive":
    case "suspect":
      return {
        kind: "alive",
        hub: identity,
        incarnation,
        instance,
        joining: state === "joining",
        coordinate,
        standsIn,
      };
    case "failed":
      return { kind: "failed", hubId: id, incarnation };
    case "left":
      return { kind: "left", hubId: id, incarnation };
  }
}
