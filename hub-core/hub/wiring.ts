/** Gives the larger state machines their parts of the hub. A part that is created later is passed as a function. */

import type { HubConfig } from "../base/config/hub-config.ts";
import type { Random } from "../base/random.ts";
import { PATIENCE_MS } from "../base/time/patience.ts";
import type { DurationMs } from "../base/types.ts";
import type { RecordKind } from "../base/wire/record-kind.ts";
import { NEWEST_VERSION, OLDEST_VERSION } from "../base/wire/versions.ts";
import { Registry } from "../catalog/registry/index.ts";
import { Links } from "../protocols/links/index.ts";
import { EventualState } from "../protocols/state/index.ts";
import { Agreement } from "./agreement.ts";
import type { HubOptions } from "./contract.ts";
import type { GroupParts } from "./group.ts";
import type { Hub } from "./hub.ts";

/** Minimum dial timeout. It covers the four intercontinental round trips of TCP, TLS and the WebSocket upgrade. */
const SHORTEST_DIAL_MS = 2_000;

export interface Setup {
  readonly options: HubOptions;
  readonly records: readonly RecordKind[];
  readonly random: Random;
  /** Tells two running copies of one hub apart. */
  readonly instance: number;
}

export function openLinks(hub: Hub, setup: Setup): Links {
  const { config, identity, groupLookup } = hub;
  return new Links({
    self: config.hub,
    incarnation: () => identity.incarnation,
    instance: setup.instance,
    versions: { oldest: OLDEST_VERSION, newest: setup.options.protocolVersion ?? NEWEST_VERSION },
    records: setup.records,
    network: config.network,
    dialTimeoutMs: dialTimeout(config),
    pauseToleranceMs: config.membership.pauseToleranceMs,
    frames: { maxBytes: config.gossip.maxMessageBytes, compression: config.gossip.compression },
    random: setup.random,
    metrics: hub.metrics,
    countBytes: (peer, sent, received, uncompressed) =>
      groupLookup.groupOfPeer(peer)?.gossip.countBytes(sent, received, uncompressed),
    rttMs: (peer) => groupLookup.groupOfPeer(peer)?.membership.linkQuality(peer)?.rttMs,
    related: (peer, standsIn) => groupLookup.groupFor(peer, standsIn) !== undefined,
    mayStandIn: (peer) => groupLookup.mayStandIn(peer),
    standsIn: (peer) => hub.actingCoordinator.claimFor(groupLookup.groupFor(peer)),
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

export function openEventual(hub: Hub): EventualState {
  const { config, metrics, self } = hub;
  return new EventualState({
    self: self.hubId,
    replica: hub.identity.replica,
    config,
    metrics,
    get catalog() {
      return hub.registry.catalog;
    },
    get pastDeletions() {
      return hub.registry.pastDeletions;
    },
    get confirmer() {
      return hub.registry.confirmations;
    },
    refusal: (records, purpose) => hub.registry.stateRefusal(records, purpose),
    publish: (...publication) => hub.registry.publish(...publication),
  });
}

export function openRegistry(hub: Hub, { options, records, random, instance }: Setup): Registry {
  const { config, identity } = hub;
  const { stored } = options;
  return new Registry({
    states: hub.eventual,
    records,
    recordChanged: (change) => hub.features.recordChanged(change),
    withheld: (namespace, service) => hub.features.withheld(namespace, service),
    filtered: (namespace, service) => hub.features.filtered(namespace, service),
    relay: (...sent) => hub.lean.relay(...sent),
    isStorageFull: () => hub.storage.shortage !== null,
    replica: identity.replica,
    self: hub.self,
    incarnation: identity.incarnation,
    instance,
    seqCeiling: identity.seqCeiling,
    firstStartedAt: identity.firstStartedAt,
    storedRecords: new Map(stored.records),
    storedOutcomes: stored.outcomes,
    config,
    configured: hub.directory.all(),
    formerPeers: stored.peers,
    softwareVersion: options.softwareVersion,
    protocolVersion: options.protocolVersion,
    random,
    metrics: hub.metrics,
    reserveSeq: (upTo) => identity.reserveSeq(upTo),
  });
}

export function groupPartsOf(hub: Hub, { instance, random }: Setup): GroupParts {
  const { config, identity } = hub;
  return {
    config,
    incarnation: () => identity.incarnation,
    instance,
    storeFor: (group) => hub.registry.storeFor(group),
    isSource: (peer, origin, group) => hub.registry.isSource(peer, origin, group),
    outlines: hub.registry.outlines,
    isVoter: (peer, group) =>
      hub.agreement.of(group)?.raft.state.configuration.voters.some(({ hubId }) => hubId === peer) ?? false,
    raiseIncarnation: (atLeast) => identity.raiseIncarnation(atLeast),
    random,
    metrics: hub.metrics,
  };
}

export function openAgreement(hub: Hub, { options: { stored }, random }: Setup): Agreement {
  const { config, identity } = hub;
  return new Agreement({
    witnesses: (group) => hub.founding.witnesses(group),
    judge: (key, value) => hub.decisions.judge(key, value),
    refuse: (key) => hub.decisions.unknown(key),
    exclusion: () => hub.decisions.exclusion(),
    isEventualKey: (key) => hub.eventual.read(key) !== undefined,
    isRemoved: (region) => hub.decisions.removed.has(region),
    isSynced: () => hub.catchUp.done(hub.now),
    isNew: () => hub.now - hub.startedAt < PATIENCE_MS,
    config,
    stored,
    identity,
    groups: () => hub.groups,
    registry: hub.registry,
    coordination: hub.coordination,
    random,
    metrics: hub.metrics,
  });
}
