/** State shared by the parts of one group's gossip. */

import type { GossipConfig } from "../../base/config/hub-config.ts";
import type { Random } from "../../base/random.ts";
import type { Metrics } from "../../base/telemetry/metrics.ts";
import type { Beat } from "../../base/time/beat.ts";
import type { GroupId, HubId, HubIdentity } from "../../base/types.ts";
import type { Outlines, RumorStore } from "../../base/wire/catalog.ts";
import { GossipCounters } from "./counters.ts";
import { LeanLinks } from "./lean-links.ts";
import { LogOrder } from "./log-order.ts";
import { MissingRumors } from "./missing-rumors.ts";
import { Pacing } from "./pacing.ts";
import type { Peer } from "./peer.ts";
import { RecentRumors } from "./recent-rumors.ts";
import { SpanningTrees } from "./spanning-trees.ts";

export interface GossipOptions {
  readonly group: GroupId;
  readonly self: HubIdentity;
  readonly config: GossipConfig;
  readonly beat: Beat;
  /** Total budget of rumors that are queued or remembered for repair, across all peers. */
  readonly maxQueued: number;
  /** This group's view of the hub's records. */
  readonly store: RumorStore;
  /** Returns false if it is useless to request this log from this peer. Absent if every peer can send every log. */
  readonly isSource?: (peer: HubId, origin: HubId) => boolean;
  /** Absent in a group that never has lean hubs. */
  readonly outlines?: Outlines | undefined;
  readonly random: Random;
  readonly metrics: Metrics;
}

export interface GroupState extends GossipOptions {
  readonly peers: Map<HubId, Peer>;
  readonly trees: SpanningTrees;
  readonly pacing: Pacing;
  readonly recent: RecentRumors;
  readonly missing: MissingRumors;
  readonly order: LogOrder;
  readonly lean: LeanLinks;
  readonly counters: GossipCounters;
  /** Maximum number of rumors in one peer's send queue. */
  readonly queueLimit: number;
}

/** Assumed number of peers, used to divide `maxQueued` among the send queues. */
const TYPICAL_PEERS = 10;

export function createGroupState(options: GossipOptions): GroupState {
  const quarter = Math.max(16, Math.floor(options.maxQueued / 4));
  return {
    ...options,
    peers: new Map(),
    trees: new SpanningTrees(options.self.hubId),
    pacing: new Pacing(options.config, options.beat, options.self.tier, options.group),
    recent: new RecentRumors(quarter, options.metrics),
    missing: new MissingRumors(quarter, options.metrics),
    order: new LogOrder(),
    lean: new LeanLinks(options.store, options.outlines),
    counters: new GossipCounters(options.group, options.metrics),
    queueLimit: Math.max(16, Math.floor(options.maxQueued / 2 / TYPICAL_PEERS)),
  };
}
