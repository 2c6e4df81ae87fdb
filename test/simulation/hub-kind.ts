/** The real thing: `Hub` machines in the simulated world, and what the invariants may see of them. */

import type { GroupId } from "../../hub-core/base/types.ts";
import { NEWEST_VERSION } from "../../hub-core/base/wire/versions.ts";
import { SliceSource } from "../../hub-core/catalog/mirror/index.ts";
import { FEATURES } from "../../hub-core/features.ts";
import type { HubOptions } from "../../hub-core/hub/contract.ts";
import { Hub } from "../../hub-core/hub/hub.ts";
import type { ReplyTo } from "../../hub-core/hub/index.ts";
import type { FeedAnswer } from "../../hub-core/services/store/feed.ts";
import type { GroupView, Insight, MachineKind, ReplicaView } from "./machine.ts";

export const realHubs: MachineKind<Hub> = {
  create: creating(FEATURES),
  inspect: lookInside,
  opinion: (hub, about) => {
    for (const { membership } of hub.groups) {
      const member = membership.member(about);
      if (member) return member.state;
    }
    return undefined;
  },
  gossip: (hub) => {
    const stats = hub.groups.map(({ gossip }) => gossip.stats());
    return {
      received: stats.reduce((sum, group) => sum + group.rumors_received, 0),
      duplicates: stats.reduce((sum, group) => sum + group.duplicates, 0),
    };
  },
  versions: (hub) => {
    let members = 0;
    for (const { membership } of hub.groups) members += membership.version;
    return { logs: hub.registry.logsVersion, members };
  },
  usage: (hub) => [
    { name: "links", used: hub.links.greeted().length, max: hub.config.network.maxConnections },
    { name: "clusters", used: hub.registry.clustersOwned, max: hub.config.limits.maxClusters },
  ],
  replicas: (hub) => hub.agreement.all().map(replicaView),
  relayed: (hub) =>
    hub.groups.reduce((sum, { id }) => sum + hub.metrics.value("consensus_messages_relayed_total", { group: id }), 0),
  proposal: (hub, group, proposalId) => {
    const reply = hub.agreement.of(group)?.state.proposal(proposalId);
    return reply?.ok ? reply.value : undefined;
  },
};

/** Hubs without any feature. */
export const kernelHubs: MachineKind<Hub> = hubsWith([]);

export function hubsWith(features: HubOptions["features"]): MachineKind<Hub> {
  return { ...realHubs, create: creating(features) };
}

function creating(features: HubOptions["features"]): MachineKind<Hub>["create"] {
  return ({ protocolVersion, ...options }, now) =>
    new Hub(
      { ...options, features, relays: [], outside: "by-address", ...(protocolVersion !== null && { protocolVersion }) },
      now,
    );
}

function replicaView({ group, raft, replication, state }: ReturnType<Hub["agreement"]["all"]>[number]): ReplicaView {
  const { lineage, term, votedFor, leader, configuration, log, commit } = raft.state;
  return {
    group,
    lineage,
    role: raft.role.kind,
    term,
    votedFor,
    leader,
    configuration,
    lastIndex: log.lastIndex,
    commit,
    applied: replication.applied,
    hash: state.hash,
    quiet: raft.quiet,
  };
}

const slices = new WeakMap<Hub, SliceSource>();

function siteFeedOf(hub: Hub): FeedAnswer | null {
  const { catalog, declared } = hub.registry;
  if (!hub.catchUp.done(hub.now) || hub.lean.referral() || !declared.isComplete(hub.now)) return null;
  const source = slices.getOrInsertComputed(hub, () => new SliceSource(catalog));
  const { digest, rules } = hub.features.view.declarations.rules;
  const services = rules.flatMap((each) => each.services.map(({ name }) => name));
  return {
    hub_id: hub.self.hubId,
    protocol_version: NEWEST_VERSION,
    catalog_version: catalog.version,
    changed_at: hub.now,
    sections: source.sections(services, null, NEWEST_VERSION),
    rules_digest: digest,
    rules,
    splits: hub.features.splits,
    proxy: { max_attempts: 1, retry_budget: 0, private_endpoints: false },
    wait_ms: 0,
  };
}

function lookInside(hub: Hub): Insight {
  const groups = new Map<GroupId, GroupView>();
  for (const group of hub.groups) {
    const { hubId } = hub.self;
    const others = group.membership.members().filter((member) => member.identity.hubId !== hubId);
    groups.set(group.id, {
      incarnation: group.membership.member(hubId)?.incarnation ?? hub.incarnation,
      others: others.map(({ identity, state, incarnation }) => ({ hubId: identity.hubId, state, incarnation })),
    });
  }
  const { outlines } = hub.registry;
  const store = hub.registry.storeFor(null);
  return {
    groups,
    catalog: hub.registry.catalog,
    coordinates: hub.coordination.held(hub.now).map(({ group, term, since }) => ({ group, term, since })),
    store,
    isLean: outlines.lacksDetails,
    hasOutlineOf: (origin) => outlines.skipsDetailsOf(origin),
    logOf: (origin) =>
      (outlines.skipsDetailsOf(origin) ? outlines : store).changesSince(origin, 0, Number.MAX_SAFE_INTEGER).rumors,
    logsChangedSince: (version) => hub.registry.logsChangedSince(version),
    queues: () =>
      hub.groups.map(({ id, gossip }) => ({
        name: `rumors queued for one peer in ${id}`,
        used: gossip.longestQueue,
        max: gossip.queueLimit,
      })),
    splits: () => hub.features.splits,
    siteFeed: () => siteFeedOf(hub),
    sitesFile: (namespace) => {
      const found = hub.features.view.declarations.of(namespace);
      return found && { version: found.head.versions[0].version, declaration: found.declaration };
    },
    incidents: () => {
      if (!hub.requests.of({ kind: "incident-list" })) return null;
      const reply = hub.features.view.incidents.request({
        kind: "incident-list",
        limit: 1_000,
      }) as ReplyTo<"incident-list">;
      return reply.ok ? reply.value.incidents : [];
    },
    state: {
      keys: () => [...hub.eventual.fingerprints().keys()].filter((key) => hub.eventual.read(key) !== undefined),
      read: (key) => hub.eventual.read(key),
      clockAhead: (now) => {
        const { ahead_ms, max_skew_ms } = hub.eventual.status(now).clock;
        return { ms: ahead_ms, max: max_skew_ms };
      },
    },
  };
}
