/** The membership and gossip state machines for one of this hub's groups. */
import { type HubConfig, isNode } from "../base/config/hub-config.ts";
import type { Random } from "../base/random.ts";
import type { Metrics } from "../base/telemetry/metrics.ts";
import { Beat } from "../base/time/beat.ts";
import { downGroupOf, type GroupId, type HubId, type HubIdentity, upGroupOf } from "../base/types.ts";
import type { Leadership, Outlines, RumorStore } from "../base/wire/catalog.ts";
import { Gossip } from "../protocols/gossip/index.ts";
import { Membership } from "../protocols/membership/index.ts";

export interface Group {
  readonly id: GroupId;
  /**
   * `up` is the group with our parent, `down` the one with our children, and `acting` the one joined in place of our
   * parent.
   */
  readonly role: "up" | "down" | "acting";
  /** The group's parent hub; null for a group of one. */
  readonly parent: HubId | null;
  readonly membership: Membership;
  readonly gossip: Gossip;
}

export interface GroupParts {
  readonly config: HubConfig;
  readonly incarnation: () => number;
  readonly instance: number;
  /** Returns the view of the replicated store for gossip in `group`. */
  readonly storeFor: (group: GroupId) => RumorStore;
  readonly isSource: (peer: HubId, origin: HubId, group: GroupId) => boolean;
  readonly outlines: Outlines;
  readonly isVoter: (peer: HubId, group: GroupId) => boolean;
  readonly raiseIncarnation: (atLeast: number) => number;
  readonly random: Random;
  readonly metrics: Metrics;
}

/** Creates a hub's configured groups, with the parent's group first. */
export function openGroups(parts: GroupParts): Group[] {
  const up = upGroupOf(parts.config.hub);
  const down = downGroupOf(parts.config.hub);
  const { hubId, parent } = parts.config.hub;
  return [
    ...(up === null ? [] : [openGroup({ id: up, role: "up", parent }, parts)]),
    ...(down === null ? [] : [openGroup({ id: down, role: "down", parent: hubId }, parts)]),
  ];
}

/**
 * Creates the membership and gossip state machines of one group. An acting coordinator passes its claim as `standsIn`
 * and the members to contact as `seeds`.
 */
export function openGroup(
  { id, role, parent }: Pick<Group, "id" | "role" | "parent">,
  parts: GroupParts,
  standsIn: Leadership | null = null,
  seeds: readonly HubIdentity[] = parts.config.seeds,
): Group {
  const { config, random, metrics } = parts;
  const self: HubIdentity = config.hub;
  const beat = new Beat(config.network.restMs);
  declareMetrics(id, metrics);
  return {
    id,
    role,
    parent,
    membership: new Membership({
      group: id,
      self,
      standsIn,
      meets: (hub) => hub.hubId === self.hubId || (configuredGroup(self, hub) ?? id) === id,
      seeds: new Set(seeds.map(({ hubId }) => hubId)),
      incarnation: parts.incarnation(),
      instance: parts.instance,
      capacity: id === "global" ? config.limits.maxRegionalHubs : config.limits.maxChildHubs,
      config: config.membership,
      beat,
      maxNeighbours: Math.floor((config.network.maxConnections - SPARE_LINKS) / 2),
      // A local node can replace its parent only if it knows the parent's place in the federation (COORD-15).
      isNeeded: (peer) => parts.isVoter(peer, id) || (peer === self.parent && self.tier === "local" && isNode(config)),
      raiseIncarnation: parts.raiseIncarnation,
      random,
      metrics,
    }),
    gossip: new Gossip({
      group: id,
      self,
      config: config.gossip,
      beat,
      maxQueued: config.limits.maxGossipMessages,
      store: parts.storeFor(id),
      isSource: (peer, origin) => parts.isSource(peer, origin, id),
      outlines: id === "global" ? undefined : parts.outlines,
      random,
      metrics,
    }),
  };
}

/** Returns the configured group that two hubs share, or null. */
function configuredGroup(self: HubIdentity, hub: HubIdentity): GroupId | null {
  const { hubId, parent } = self;
  if (parent !== null && (hub.hubId === parent || hub.parent === parent)) return upGroupOf(self);
  return hub.parent === hubId ? downGroupOf(self) : null;
}

/** Creates these series at startup, so that monitoring can distinguish zero from missing. */
function declareMetrics(group: GroupId, metrics: Metrics): void {
  metrics.count("membership_failures_total", 0, { group });
  metrics.declare("gossip_message_latency_seconds", { group });
  metrics.declare("consensus_proposal_time_seconds", { group });
}

/** Links that the overlay leaves free for joining hubs, indirect probes and redials. */
const SPARE_LINKS = 2;

/**
 * Divides the link budget between a hub's groups. Each gets half, plus whatever the other does not need. `sizes` holds
 * the number of other members per group.
 */
export function shareLinks(maxConnections: number, sizes: readonly number[]): number[] {
  const budget = Math.max(2, maxConnections - SPARE_LINKS);
  if (sizes.length < 2) return sizes.map(() => budget);
  const half = Math.floor(budget / 2);
  const unused = sizes.map((size) => Math.max(0, half - size));
  return sizes.map(
    (_, index) => half + sizes.reduce((sum, __, other) => (other === index ? sum : sum + (unused[other] ?? 0)), 0),
  );
}

/**
 * Returns the overlay neighbours of all groups, each limited to its share of the links, and the hubs in `besides`. One of
 * those takes a spare link, and a second one reduces the shares.
 */
export function wantedLinks(groups: readonly Group[], maxConnections: number, besides: readonly HubId[] = []): HubId[] {
  const sizes = groups.map(({ membership }) => membership.overlaySize() - 1);
  const shares = shareLinks(maxConnections - Math.max(0, besides.length - 1), sizes);
  const neighbours = groups.flatMap(({ membership }, index) => {
    membership.setMaxNeighbours(shares[index] ?? 0);
    return membership.neighbours();
  });
  return [...neighbours, ...besides.filter((hub) => !neighbours.includes(hub))];
}
