/** One hub's resolved configuration. All defaults are applied, durations are in milliseconds and sizes in bytes. */
import type { HubId, HubIdentity, Millis, RegionId } from "../types.ts";
import type { Settings } from "./settings.ts";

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

/** The sections of the settings that a hub's state machines get. */
export type HubSections = Pick<
  Settings,
  "network" | "gossip" | "membership" | "consensus" | "registry" | "state" | "routing" | "limits"
>;

export type NetworkConfig = Settings["network"];
export type GossipConfig = Settings["gossip"];
export type MembershipConfig = Settings["membership"];
export type RegistryConfig = Settings["registry"];
export type StateConfig = Settings["state"];
export type LimitsConfig = Settings["limits"];

/** Strategies for resolving concurrent writes to a register. `consensus_required` rejects eventual writes instead. */
export const CONFLICT_STRATEGIES = [
  "last_write_wins",
  "first_write_wins",
  "merge",
  "multi_value",
  "consensus_required",
] as const;
export type ConflictStrategy = (typeof CONFLICT_STRATEGIES)[number];

/** Traffic splits by `NAMESPACE/SERVICE`, or by a name alone for all namespaces. */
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

/** A node's file names no other hub. Unlike a hub on Cloudflare, it can lose its disk or get an earlier copy of it. */
export function isNode({ named }: Pick<HubConfig, "named">): boolean {
  return named.length === 1;
}
