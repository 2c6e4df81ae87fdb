/** Collects the counters, gauges and histograms for `GET /metrics`. */

import type { Labelled, MetricName } from "../../base/telemetry/metric-catalog/index.ts";
import type { MetricsSnapshot, Sample } from "../../base/telemetry/metrics.ts";
import type { Millis } from "../../base/types.ts";
import { MEMBER_STATES } from "../../base/wire/catalog.ts";
import type { Consensus } from "../../protocols/consensus/index.ts";
import type { Group } from "../group.ts";
import type { Hub } from "../hub.ts";
import { type CheckStatus, type HealthParts, healthOf } from "./health.ts";
import { limitsOf, memoryOf } from "./limits.ts";
import { costOf } from "./status.ts";

type MetricsParts = HealthParts &
  Pick<
    Hub,
    "config" | "decisions" | "departure" | "eventual" | "incarnation" | "metrics" | "pacer" | "router" | "writeRate"
  >;

const HEALTH: Readonly<Record<CheckStatus, number>> = { healthy: 0, degraded: 1, unhealthy: 2 };

export function metricsOf(hub: MetricsParts, now: Millis): MetricsSnapshot {
  // A hub that has left or was removed has lost its peers on purpose.
  const isMember = hub.departure.state !== "left" && hub.decisions.exclusion() === null;
  return {
    counters: hub.metrics.counters(),
    gauges: [
      ...gaugesOfHub(hub, now),
      ...gaugesOfCatalog(hub),
      ...(isMember && hub.self.tier !== "local" ? gaugesOfStops(hub) : []),
      ...(isMember ? hub.groups : []).flatMap(gaugesOfGroup),
      ...(isMember ? hub.agreement.all() : []).flatMap((consensus) => gaugesOfConsensus(consensus, now)),
    ],
    histograms: hub.metrics.histograms(),
  };
}

function gauge<N extends MetricName<"gauge">>(name: N, value: number, ...[labels]: Labelled<N>): Sample {
  return { name, labels: labels ?? {}, value };
}

function gaugesOfHub(hub: MetricsParts, now: Millis): Sample[] {
  const { checks, draining } = healthOf(hub, now);
  return [
    gauge("federation_build_info", 1, { version: hub.softwareVersion, build: hub.build ?? "" }),
    gauge("process_start_time_seconds", hub.startedAt / 1_000),
    gauge("federation_uptime_seconds", (now - hub.startedAt) / 1_000),
    gauge("federation_incarnation", hub.incarnation),
    gauge("federation_draining", Number(draining)),
    ...Object.entries(checks).map(([check, { status }]) =>
      gauge("federation_health_status", HEALTH[status], { check }),
    ),
    gauge("federation_edge_sync_wait_seconds", hub.pacer.waitMs(now) / 1_000),
    gauge("federation_links_open", hub.links.greeted().length),
    gauge("federation_cost_estimated_monthly_usd", costOf(hub, now).monthly),
    ...Object.entries(memoryOf(hub)).map(([part, bytes]) => gauge("federation_memory_bytes", bytes, { part })),
    ...Object.entries(limitsOf(hub, now)).flatMap(([limit, { used, max }]) => [
      gauge("federation_limit_used", used, { limit }),
      gauge("federation_limit_max", max, { limit }),
    ]),
  ];
}

function gaugesOfCatalog({ registry }: Pick<Hub, "registry">): Sample[] {
  const { catalog } = registry;
  const hubs = [...catalog.hubs()].filter(({ state }) => state !== "left");
  const clusters = new Map<string, number>();
  // A lean hub's counts would contradict those of the full hubs.
  for (const { record } of registry.outlines.lacksDetails ? [] : catalog.clusters())
    clusters.set(record.state, (clusters.get(record.state) ?? 0) + 1);
  return [
    gauge("federation_nodes_total", hubs.length),
    gauge("federation_nodes_healthy", hubs.filter(({ state }) => state === "alive").length),
    gauge("federation_services", registry.status().catalog.services),
    gauge("federation_catalog_version", catalog.version),
    ...[...clusters].map(([state, count]) => gauge("federation_clusters", count, { state })),
  ];
}

/** A stopped hub cannot report that its stop was planned, so the others do. */
function gaugesOfStops({ registry, decisions }: Pick<Hub, "decisions" | "registry">): Sample[] {
  const hubs = [...registry.catalog.hubs()];
  const stopped = hubs.filter(({ state, record }) => state === "left" || (state === "failed" && record?.draining));
  const regions = new Set([...decisions.removed, ...stopped.map(({ region }) => region)]);
  for (const hub of hubs) if (!stopped.includes(hub)) regions.delete(hub.region);
  return [...stopped, ...[...regions].map((region) => ({ region, hubId: "" }))].map(({ region, hubId }) =>
    gauge("federation_planned_stop", 1, { of_region: region, of_hub: hubId }),
  );
}

function gaugesOfGroup({ id: group, membership, gossip }: Group): Sample[] {
  const counts = membership.counts();
  const comparedAt = gossip.comparedAt;
  return [
    ...MEMBER_STATES.map((state) => gauge("membership_members", counts[state], { group, state })),
    gauge("gossip_queue_depth", gossip.stats().queue_depth, { group }),
    ...(comparedAt === null
      ? []
      : [gauge("gossip_anti_entropy_last_timestamp_seconds", comparedAt / 1_000, { group })]),
  ];
}

function gaugesOfConsensus(consensus: Consensus, now: Millis): Sample[] {
  const { group } = consensus;
  const { role, leader, term, quorum, commit_index, applied_index, log_entries } = consensus.status(now);
  // A group that is not founded yet has no log, and nothing to alert on.
  if (role === "none") return [];
  const { log } = consensus.raft.state;
  return [
    gauge("consensus_has_leader", Number(leader !== null), { group }),
    gauge("consensus_is_leader", Number(role === "leader"), { group }),
    gauge("consensus_has_quorum", Number(quorum.have >= quorum.need), { group }),
    gauge("consensus_votes_available", quorum.have, { group }),
    gauge("consensus_votes_required", quorum.need, { group }),
    gauge("consensus_term", term, { group }),
    gauge("consensus_commit_index", commit_index, { group }),
    gauge("consensus_applied_index", applied_index, { group }),
    gauge("consensus_log_entries", log_entries, { group }),
    gauge("consensus_log_bytes", log.bytes, { group }),
    ...(log.snapshotIndex === 0
      ? []
      : [gauge("consensus_snapshot_timestamp_seconds", log.snapshotAt / 1_000, { group })]),
  ];
}
