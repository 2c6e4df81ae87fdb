/** Reports the usage of each limit. docs/reference/LIMITS.md describes the behaviour at each. */

import { estimateMemory, MAX_ISOLATE_BYTES, type MemoryEstimate } from "../../base/config/memory.ts";
import type { HubId, Millis } from "../../base/types.ts";
import { MAX_LEASES } from "../../protocols/state/strong/index.ts";
import type { Hub } from "../hub.ts";

type LimitsParts = Pick<
  Hub,
  "agreement" | "config" | "eventual" | "groups" | "links" | "metrics" | "registry" | "router" | "self" | "writeRate"
>;

export interface Usage {
  readonly used: number;
  readonly max: number;
}

export function limitsOf(hub: LimitsParts, now: Millis): Record<string, Usage> {
  const { limits, network } = hub.config;
  const children = childrenOf(hub).length;
  const queued = hub.groups.reduce((sum, { gossip }) => sum + gossip.stats().queue_depth, 0);
  const kept = { ...hub.registry.status().limits, ...hub.eventual.limits() };
  const agreed = agreedOf(hub);
  const { own, shared } = memoryOf(hub);
  return {
    max_connections_per_node: { used: hub.links.greeted().length, max: network.maxConnections },
    sockets: hub.links.sockets,
    ...(hub.self.tier === "global" ? { max_regional_hubs: { used: children, max: limits.maxRegionalHubs } } : {}),
    ...(hub.self.tier === "regional" ? { max_child_hubs: { used: children, max: limits.maxChildHubs } } : {}),
    max_gossip_messages: { used: queued, max: limits.maxGossipMessages },
    max_writes_per_second: hub.writeRate.usage(now),
    max_graph_cache_size: { used: hub.router.cached.entries, max: limits.maxGraphCacheSize },
    max_consensus_proposals: { used: agreed.pending_proposals?.used ?? 0, max: limits.maxConsensusProposals },
    metric_series: hub.metrics.series,
    ...kept,
    ...Object.fromEntries(Object.entries(agreed).map(([limit, usage]) => [`consensus_${limit}`, usage])),
    // A store keeps its first limits until a write needs more.
    consensus_bytes: { used: agreed.bytes?.used ?? 0, max: limits.maxStrongBytes },
    consensus_leases: { used: agreed.leases?.used ?? 0, max: MAX_LEASES },
    memory_bytes: { used: own + shared, max: MAX_ISOLATE_BYTES },
  };
}

export function memoryOf(hub: Pick<Hub, "agreement" | "eventual" | "registry">): MemoryEstimate {
  const offers = { used: hub.registry.catalog.offerCount };
  return estimateMemory({ offers, ...hub.registry.status().limits, ...hub.eventual.limits(), ...agreedOf(hub) });
}

export function childrenOf(hub: Pick<Hub, "groups" | "self">): HubId[] {
  return hub.groups
    .filter(({ role }) => role === "down")
    .flatMap(({ membership }) => membership.members())
    .filter(({ identity, state }) => identity.parent === hub.self.hubId && state !== "failed" && state !== "left")
    .map(({ identity }) => identity.hubId)
    .sort();
}

/** Returns the usage of the consensus limits, taking the maximum over this hub's groups. */
function agreedOf(hub: Pick<Hub, "agreement">): Record<string, Usage> {
  const fullest: Record<string, Usage> = {};
  for (const { state } of hub.agreement.all()) {
    for (const [limit, usage] of Object.entries(state.usage())) {
      if (usage.used >= (fullest[limit]?.used ?? 0)) fullest[limit] = usage;
    }
  }
  return fullest;
}
