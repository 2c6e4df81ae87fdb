import type { HubConfig } from "../base/config/hub-config.ts";
import type { Random } from "../base/random.ts";
import type { Metrics } from "../base/telemetry/metrics.ts";
import type { DurationMs } from "../base/types.ts";
import { OLDEST_VERSION } from "../base/wire/versions.ts";
import { Links } from "../protocols/links/index.ts";
import type { ActingCoordinator } from "./acting-coordinator.ts";
import type { GroupLookup } from "./group-lookup.ts";
import type { Identity } from "./identity.ts";

/** Minimum dial timeout. It covers the four intercontinental round trips of TCP, TLS and the WebSocket upgrade. */
const SHORTEST_DIAL_MS = 2_000;

export interface LinkSetup {
  readonly config: HubConfig;
  readonly identity: Identity;
  readonly instance: number;
  /** Highest protocol version to offer. */
  readonly newest: number;
  readonly random: Random;
  readonly metrics: Metrics;
  readonly groupLookup: GroupLookup;
  readonly actingCoordinator: () => ActingCoordinator;
}

export function openLinks({ config, identity, groupLookup, actingCoordinator, ...setup }: LinkSetup): Links {
  return new Links({
    self: config.hub,
    incarnation: () => identity.incarnation,
    instance: setup.instance,
    versions: { oldest: OLDEST_VERSION, newest: setup.newest },
    network: config.network,
    dialTimeoutMs: dialTimeout(config),
    pauseToleranceMs: config.membership.pauseToleranceMs,
    frames: { maxBytes: config.gossip.maxMessageBytes, compression: config.gossip.compression },
    random: setup.random,
    metrics: setup.metrics,
    countBytes: (peer, sent, received, uncompressed) =>
      groupLookup.groupOfPeer(peer)?.gossip.countBytes(sent, received, uncompressed),
    rttMs: (peer) => groupLookup.groupOfPeer(peer)?.membership.linkQuality(peer)?.rttMs,
    related: (hub, standsIn) => groupLookup.groupFor(hub, standsIn) !== undefined,
    mayStandIn: (hub) => groupLookup.mayStandIn(hub),
    standsIn: (hub) => actingCoordinator().claimFor(groupLookup.groupFor(hub)),
    find: (id) => groupLookup.find(id),
  });
}

/**
 * Returns the dial timeout. It is short, so that a dial stuck in a partition does not delay reconnecting after the
 * partition heals.
 */
export function dialTimeout({ network, membership }: HubConfig): DurationMs {
  return Math.min(network.connectionTimeoutMs, Math.max(SHORTEST_DIAL_MS, 4 * membership.probeTimeoutMs));
}
