/**
 * Settings that can change while hubs run. All others (identities, ports, message sizes, failure detection) are fixed
 * at startup, because peers rely on them.
 */
import { z } from "zod";
import type { HubConfig } from "./hub-config.ts";
import { resolveRouting } from "./resolve-settings.ts";
import { sections } from "./sections.ts";

const gossip = sections.gossip.unwrap().pick({ interval: true, fanout: true, batch_size: true });
const consensus = sections.consensus.unwrap().pick({ threshold: true, proposal_timeout: true });
const registry = sections.registry.unwrap().pick({
  unhealthy_threshold: true,
  healthy_threshold: true,
  hand_back_per_second: true,
  ramp_up: true,
  flap_window: true,
});
const limits = sections.limits
  .unwrap()
  .pick({ max_clusters: true, max_consensus_proposals: true, max_strong_bytes: true, max_writes_per_second: true });

export const hotSettings = z.strictObject({
  routing: sections.routing,
  gossip: gossip.optional(),
  consensus: consensus.optional(),
  registry: registry.optional(),
  limits: limits.optional(),
});
export type HotSettings = z.infer<typeof hotSettings>;

type Mutable<T> = { -readonly [K in keyof T]: T[K] };
const ms = (seconds: number): number => Math.round(seconds * 1_000);

/** Copies the sections that `reload` mutates. The hub's state machines share this copy, so they all see changes. */
export function ownConfig(config: HubConfig): HubConfig {
  const { gossip, consensus, registry, routing, limits } = config;
  return {
    ...config,
    gossip: { ...gossip },
    consensus: { ...consensus },
    registry: { ...registry },
    routing: { ...routing },
    limits: { ...limits },
  };
}

/** Updates `own` in place with the settings in `hot`. Settings missing from `hot` revert to the file's values. */
export function reload(own: HubConfig, file: HubConfig, hot: HotSettings): void {
  const { gossip = {}, consensus = {}, registry = {}, limits = {} } = hot;
  set(own.gossip, {
    intervalMs: gossip.interval === undefined ? file.gossip.intervalMs : ms(gossip.interval),
    fanout: gossip.fanout ?? file.gossip.fanout,
    batchSize: gossip.batch_size ?? file.gossip.batchSize,
  });
  set(own.consensus, {
    threshold: consensus.threshold ?? file.consensus.threshold,
    proposalTimeoutMs:
      consensus.proposal_timeout === undefined ? file.consensus.proposalTimeoutMs : ms(consensus.proposal_timeout),
  });
  set(own.registry, {
    unhealthyThreshold: registry.unhealthy_threshold ?? file.registry.unhealthyThreshold,
    healthyThreshold: registry.healthy_threshold ?? file.registry.healthyThreshold,
    handBackPerSecond: registry.hand_back_per_second ?? file.registry.handBackPerSecond,
    rampUpMs: registry.ramp_up === undefined ? file.registry.rampUpMs : ms(registry.ramp_up),
    flapWindowMs: registry.flap_window === undefined ? file.registry.flapWindowMs : ms(registry.flap_window),
  });
  set(own.routing, hot.routing?.splits ? resolveRouting(hot.routing) : file.routing);
  set(own.limits, {
    maxClusters: limits.max_clusters ?? file.limits.maxClusters,
    maxConsensusProposals: limits.max_consensus_proposals ?? file.limits.maxConsensusProposals,
    maxStrongBytes: limits.max_strong_bytes ?? file.limits.maxStrongBytes,
    maxWritesPerSecond: limits.max_writes_per_second ?? file.limits.maxWritesPerSecond,
  });
}

function set<T>(section: T, values: Partial<T>): void {
  Object.assign(section as Mutable<T>, values);
}
