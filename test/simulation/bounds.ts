/** The time limits that the invariants enforce, derived from the configuration. */
import type { HubConfig } from "../../hub-core/base/config/hub-config.ts";
import { PATIENCE_MS, STALLED_AFTER_MS } from "../../hub-core/base/time/patience.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import { timingOf } from "../../hub-core/hub/agreement.ts";
import { dialTimeout } from "../../hub-core/hub/wiring.ts";
import { LONGEST_WAIT } from "../../hub-core/protocols/consensus/leadership-return.ts";
import { longestReplyTimeout, silenceAfter } from "../../hub-core/protocols/links/link-silence.ts";
import { DETOUR_MS } from "../../hub-core/protocols/links/relay.ts";

/** The most that a message takes to cross a group over its links, relays and repairs included. */
const SPREAD_MS = 2_000;

/**
 * From a death to `failed` at every member: each neighbour probes in turn (twice, for one may be lost), the probe and
 * its indirect check time out, the suspicion runs its longest time, stretched by the awareness of a sick prober.
 */
export function detectionBound(config: HubConfig): DurationMs {
  const { probeIntervalMs, probeTimeoutMs, suspicionTimeoutMs, pauseToleranceMs } = config.membership;
  const round = (config.network.maxConnections + 1) * probeIntervalMs;
  return 2 * round + 4 * probeTimeoutMs + 2 * Math.max(suspicionTimeoutMs, pauseToleranceMs) + SPREAD_MS;
}

/**
 * From the end of all trouble of two members to each knowing the other as alive: a dial under way runs into its time-out, the redials
 * come round to each of the failed in turn, then the views are exchanged.
 */
export function reunionBound(config: HubConfig, groupSize: number): DurationMs {
  const { redialIntervalMs, probeTimeoutMs } = config.membership;
  return 2 * dialTimeout(config) + groupSize * redialIntervalMs + 4 * probeTimeoutMs + SPREAD_MS;
}

/**
 * Time limit for a coordinator failover: detection, the acting coordinator joining the group above, two rounds of
 * anti-entropy, and adoption.
 */
export function failoverBound(config: HubConfig): DurationMs {
  const { registry, gossip } = config;
  return (
    detectionBound(config) + reunionBound(config, 4) + 2 * gossip.antiEntropyIntervalMs + 2 * registry.adoptAfterMs
  );
}

/** From the end of all faults to equal catalogs: reunion, then two rounds of anti-entropy through each of three tiers. */
export function convergenceBound(config: HubConfig, groupSize: number): DurationMs {
  const { adoptAfterMs } = config.registry;
  const repair = 6 * config.gossip.antiEntropyIntervalMs;
  return reunionBound(config, groupSize) + detectionBound(config) + repair + 2 * adoptAfterMs;
}

/**
 * From the end of all faults, or from the start of the last hub of a quorum, until requests succeed. A request to a
 * hub's own group needs only a leader. Any other may wait for the catalog of a hub that stays away.
 */
export function servingBounds(
  config: HubConfig,
  hubs: number,
  occasion: "healing" | "restart",
): { readonly ownGroupMs: DurationMs; readonly anythingMs: DurationMs } {
  const electedMs = Math.max(5_000, 3 * timingOf(config.membership.probeIntervalMs).electionMs);
  const ownGroupMs = electedMs + (occasion === "healing" ? reunionBound(config, hubs) : 0);
  return { ownGroupMs, anythingMs: ownGroupMs + PATIENCE_MS };
}

/** REG-12: a hub with a new disk offers no log while it asks for its lost one. A late log prolongs its peers' wait. */
export function newDiskBound(config: HubConfig): DurationMs {
  return 3 * config.gossip.antiEntropyIntervalMs + STALLED_AFTER_MS;
}

/** RAFT-67: the longest time for which a healthy coordinator waits to lead its group again. */
export function returnBound(config: HubConfig): DurationMs {
  return LONGEST_WAIT * timingOf(config.membership.probeIntervalMs).electionMs;
}

/**
 * Time limit for replacing a link on which one end receives nothing. That end must first send a probe, and its timeout
 * is longer if it has closed links to that peer before.
 */
export function silentLinkBound(config: HubConfig): DurationMs {
  const { probeIntervalMs, pauseToleranceMs } = config.membership;
  const { maxConnections, restMs } = config.network;
  const probes = 2 * maxConnections * probeIntervalMs;
  return probes + longestReplyTimeout(pauseToleranceMs) + restMs + dialTimeout(config) + SPREAD_MS;
}

/**
 * Time limit from a silent link failure to the next acknowledged write. One end must detect the silence, and the other
 * the relayed messages. The command is then resent by relay, which takes two round trips because the logs must be
 * matched again.
 */
export function cutRoadBound(config: HubConfig, rttMs: DurationMs): DurationMs {
  const { electionMs, heartbeatMs } = timingOf(config.membership.probeIntervalMs);
  return silenceAfter(rttMs) + DETOUR_MS + electionMs + 2 * heartbeatMs + 2 * 2 * rttMs;
}
