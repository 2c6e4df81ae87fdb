/** One hub's resolved configuration. All defaults are applied, durations are in milliseconds and sizes in bytes. */
import type { DurationMs, HubId, HubIdentity, Millis, RegionId } from "../types.ts";

export const GOSSIP_STRATEGIES = ["random", "proximity", "topology_aware", "hybrid"] as const;
export type GossipStrategy = (typeof GOSSIP_STRATEGIES)[number];

export const GOSSIP_MODES = ["push", "pull", "push_pull"] as const;
export type GossipMode = (typeof GOSSIP_MODES)[number];

/** Maximum number of hubs in a federation. */
export const MAX_HUBS = 512;

/** Lower bound of `max_message_size`, so every hub accepts a frame of this size. */
export const LEAST_MESSAGE_BYTES = 32_768;
/** Minimum length of a token signing key. Shorter keys can be brute-forced. */
export const LEAST_KEY_LENGTH = 16;

export interface HubConfig extends HubSections {
  readonly hub: HubIdentity;
  /** Hubs to contact at startup: the configured parent, siblings and children. */
  readonly seeds: readonly HubIdentity[];
  /** The seeds of a node, which knows only their addresses until they are introduced. */
  readonly seedUrls?: readonly string[];
  /** The last moment at which a node's disk can have been exchanged for an earlier copy. */
  readonly diskSince?: Millis;
  /** Members of the group above the parent, which this hub joins if it becomes the acting coordinator. */
  readonly above: readonly HubIdentity[];
  /** Every hub that the federation file names, this one included. */
  readonly named: readonly HubId[];
  /** The region of each hub in `named`, in the same order. */
  readonly namedRegions?: readonly string[];
  /** True if the hub's region is so large that most of its local hubs are lean. */
  readonly hasLeanHubs?: boolean;
  /** For each region, the region with which it fails on Cloudflare. A region that is not listed fails alone. */
  readonly failureDomains?: ReadonlyMap<RegionId, RegionId>;
}

/** The sections that all hubs of a file share. */
export interface HubSections {
  readonly network: NetworkConfig;
  readonly gossip: GossipConfig;
  readonly membership: MembershipConfig;
  readonly consensus: ConsensusConfig;
  readonly registry: RegistryConfig;
  readonly state: StateConfig;
  readonly routing: RoutingConfig;
  readonly limits: LimitsConfig;
}

/** Strategies for resolving concurrent writes to a register. `consensus_required` rejects eventual writes instead. */
export const CONFLICT_STRATEGIES = [
  "last_write_wins",
  "first_write_wins",
  "merge",
  "multi_value",
  "consensus_required",
] as const;
export type ConflictStrategy = (typeof CONFLICT_STRATEGIES)[number];

export interface StateConfig {
  /** Conflict strategies by key prefix. Prefixes do not overlap. */
  readonly strategies: readonly { readonly prefix: string; readonly strategy: ConflictStrategy }[];
  /** Writes from other hubs are deferred while their timestamp is more than this ahead of our clock. */
  readonly maxClockSkewMs: DurationMs;
  /** Maximum eventual keys per hub, including tombstones. */
  readonly maxKeys: number;
}

export interface RoutingConfig {
  readonly splits: Splits;
}

/** Traffic splits by service name. The split of a rollout is under the key `NAMESPACE/SERVICE`. */
export type Splits = Readonly<Record<string, readonly Arm[]>>;

/** One arm of a traffic split. It sends a share of the clients to the clusters with this version and these tags. */
export interface Arm {
  readonly version: string | null;
  readonly tags: readonly string[];
  /** Fraction of the clients, from 0 to 1. */
  readonly share: number;
  /** The state of the rollout that has made this arm. A stopped version also loses the clients that it has. */
  readonly canary?: "running" | "promoted" | "stopped";
}

export interface NetworkConfig {
  /** Maximum concurrent links of this hub across all its groups. */
  readonly maxConnections: number;
  readonly connectionTimeoutMs: DurationMs;
  /** Links are renewed before this age, because an outgoing socket prevents eviction for only 15 minutes. */
  readonly leaseMs: DurationMs;
  /** Interval at which an idle hub wakes for periodic work. With 0 it stays awake. */
  readonly restMs: DurationMs;
}

export interface GossipConfig {
  /** Interval of gossip repair. New rumors are pushed without waiting for it. */
  readonly intervalMs: DurationMs;
  readonly fanout: number;
  readonly strategy: GossipStrategy;
  readonly mode: GossipMode;
  /** Maximum size of one frame. */
  readonly maxMessageBytes: number;
  readonly compression: boolean;
  /** Maximum rumors per message. */
  readonly batchSize: number;
  readonly hopLimit: number;
  /** How long a rumor may be delayed so that it can be batched with others. */
  readonly coalesceMs: DurationMs;
  readonly antiEntropyIntervalMs: DurationMs;
  /** Flow control window per peer. As it fills, bulk rumors are held back first, then normal ones. */
  readonly maxInFlightBytes: number;
}

export interface MembershipConfig {
  readonly probeIntervalMs: DurationMs;
  readonly probeTimeoutMs: DurationMs;
  /** Duration of a suspicion that no other member confirms (Lifeguard's maximum timeout). */
  readonly suspicionTimeoutMs: DurationMs;
  /**
   * A hub may be silent for this long without being declared failed, unless its sockets closed and redialling fails.
   */
  readonly pauseToleranceMs: DurationMs;
  readonly indirectProbes: number;
  /** λ of the retransmit limit λ·log₁₀(n+1). */
  readonly retransmitMultiplier: number;
  /** How long failed and departed members are remembered. Failed members are redialled during this time. */
  readonly reclaimAfterMs: DurationMs;
  /** Interval for redialling failed members. It bounds the time to reconnect after a partition heals. */
  readonly redialIntervalMs: DurationMs;
}

export interface ConsensusConfig {
  /** Fraction of the voters required to commit. At least a majority is always required. */
  readonly threshold: number;
  readonly proposalTimeoutMs: DurationMs;
}

export interface RegistryConfig {
  /** Default for clusters whose registration sets no interval. */
  readonly healthCheckIntervalMs: DurationMs;
  readonly healthCheckTimeoutMs: DurationMs;
  /** Consecutive check results required to change a cluster's health state. */
  readonly unhealthyThreshold: number;
  readonly healthyThreshold: number;
  readonly tombstoneTtlMs: DurationMs;
  /** A cluster is deregistered after it has been critical and silent for this long. */
  readonly deregisterAfterMs: DurationMs;
  /** How long a hub must be failed before its clusters are adopted. */
  readonly adoptAfterMs: DurationMs;
  /** True if the clusters that another hub can check do not wait for that time. Setting `adopt_after` turns it off. */
  readonly adoptsEarly: boolean;
  /** Clusters handed back to a returned hub, per second. */
  readonly handBackPerSecond: number;
  /** Time that a recovered or undrained cluster takes to reach its full share of traffic. */
  readonly rampUpMs: DurationMs;
  /** Flap damping: after an initial burst, a cluster's owner publishes at most one state change per window. */
  readonly flapWindowMs: DurationMs;
}

export interface LimitsConfig {
  /** Maximum children of the global hub. */
  readonly maxRegionalHubs: number;
  /** Maximum children of a regional hub. */
  readonly maxChildHubs: number;
  /** Maximum clusters per hub. */
  readonly maxClusters: number;
  /** Maximum entries in the router's cache. */
  readonly maxGraphCacheSize: number;
  /** Maximum rumors queued or retained for repair, across all peers. */
  readonly maxGossipMessages: number;
  readonly maxConsensusProposals: number;
  readonly maxStrongBytes: number;
  /** Maximum requests per client and edge in ten seconds. */
  readonly maxRequestsPerClient: number;
  /** Maximum write rate per caller and hub. */
  readonly maxWritesPerSecond: number;
  readonly cleanupIntervalMs: DurationMs;
}

/** A node's file names no other hub. Unlike a hub on Cloudflare, it can lose its disk or get an earlier copy of it. */
export function isNode({ named }: Pick<HubConfig, "named">): boolean {
  return named.length === 1;
}
