/** Clusters as `mpreg clusters` prints them. */

import type { Cluster } from "../../../../client/answers.ts";
import { byLabel } from "../../../../hub-core/base/cluster-labels.ts";
import { sickState, sickText } from "../../../../hub-core/services/passive-health/text.ts";
import { spoken } from "../../parse-time.ts";
import { longTable, namespaceColumn, percent, properties, table } from "../../table.ts";
import { visibleLine } from "../../visible.ts";
import { shortValue } from "../values.ts";
import { OFFER_COLUMNS } from "./services.ts";

export type Window = NonNullable<Cluster["maintenance"]>;

export function clusterTable(clusters: readonly Cluster[]): string {
  return longTable(
    [
      { title: "cluster", value: (one) => one.cluster_id },
      { title: "region", value: (one) => one.region },
      { title: "state", value: stateOf },
      { title: "load", value: (one) => percent(one.load), align: "right" },
      { title: "hub", value: (one) => one.hub_id, spare: 1 },
      { title: "services", value: (one) => one.services.map(({ name }) => name).join(",") },
      // It comes last, so that scripts find the released columns in their places.
      ...namespaceColumn(clusters),
    ],
    clusters,
  );
}

export function clusterDetails(cluster: Cluster): string {
  const { hub_id, home_hub_id, health_check: check, ttl_ms, metadata, services } = cluster;
  const { deregister_after_ms: downtime } = cluster;
  const sick = sickState(cluster.sick_endpoints);
  const head = properties({
    cluster: cluster.cluster_id,
    state: `${checkedState(cluster)} since ${cluster.state_since_at}${sick ? `, but ${sick}` : ""}`,
    reason: cluster.reason,
    maintenance: windowTexts(cluster).join(", ") || null,
    region: cluster.region,
    hub: hub_id === home_hub_id ? hub_id : `${hub_id}, adopted from ${home_hub_id}`,
    namespace: cluster.namespace,
    ...byLabel((name) => cluster[name]),
    endpoints: cluster.endpoints.map(({ url }) => url).join(" "),
    "health check": check ? checkText(check) : "none",
    "heartbeat TTL": ttl_ms && spoken(ttl_ms),
    "removed when down": downtime === 0 ? "never" : downtime && `after ${spoken(downtime)}`,
    load: `${percent(cluster.load)}, ${cluster.in_flight} in flight`,
    metadata: Object.keys(metadata ?? {}).length > 0 ? shortValue(metadata) : null,
  });
  const offers = table([{ title: "service", value: (one) => one.name }, ...OFFER_COLUMNS], services);
  const failing = cluster.failing_endpoints?.map(({ url, reason }) => `${url} gets no requests: ${reason}`);
  return [
    head,
    ...(sick ? [sickLines(cluster).map(visibleLine).join("\n")] : []),
    ...(failing ? [failing.join("\n")] : []),
    ...(cluster.check_views ? [viewTable(cluster.check_views)] : []),
    offers,
  ].join("\n\n");
}

export function sickLines({ sick_endpoints: sick = [] }: Cluster): string[] {
  return sick.map((one) => `${one.url} ${sickText(one)}: ${one.reason}, since ${one.since_at}`);
}

function checkText(check: NonNullable<Cluster["health_check"]>): string {
  const { url, interval_ms, method, host, header_names, status, body_contains } = check;
  const parts = [
    `${method ? `${method} ` : ""}${url} every ${spoken(interval_ms)}`,
    host && `host ${host}`,
    header_names && `sends ${header_names.join(" and ")}`,
    status && `requires status ${status.join(" or ")}`,
    body_contains && `requires the text ${JSON.stringify(body_contains)}`,
  ];
  return parts.filter((part) => part !== undefined).join(", ");
}

function viewTable(views: NonNullable<Cluster["check_views"]>): string {
  return table(
    [
      { title: "checked by", value: (one) => one.hub_id },
      { title: "region", value: (one) => one.region },
      { title: "sees", value: (one) => (one.passes ? one.detail : `failing: ${one.detail}`) },
    ],
    views,
  );
}

/** The short summary that is printed after a cluster was changed. */
export function clusterSummary(cluster: Cluster): string {
  const { cluster_id, reason } = cluster;
  const state = `${cluster_id}: ${stateOf(cluster)}${reason ? ` (${reason})` : ""}`;
  return [state, ...windowTexts(cluster).map((text) => `maintenance ${text}`)].join("\n");
}

function stateOf(cluster: Cluster): string {
  const sick = sickState(cluster.sick_endpoints);
  return sick ? `${checkedState(cluster)}, ${sick}` : checkedState(cluster);
}

function checkedState({ state, vouched, endpoints, failing_endpoints: failing }: Cluster): string {
  if (vouched && failing) return `${state} (${endpoints.length - failing.length}/${endpoints.length} endpoints)`;
  return vouched ? state : `${state} (last known)`;
}

function windowTexts({ maintenance, windows }: Cluster): string[] {
  const all = windows ?? (maintenance ? [{ ...maintenance, force: true }] : []);
  return all.map(({ starts_at, ends_at, force }) => `from ${starts_at} until ${ends_at}${force ? " (absolute)" : ""}`);
}
