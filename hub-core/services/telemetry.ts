/** The metrics and log events of the features. */
import { debug, error, info, warn } from "../base/telemetry/log-events.ts";
import { counter, gauge, histogram } from "../base/telemetry/metric-catalog/definition.ts";

declare module "../base/telemetry/log-events.ts" {
  interface LogEvents extends Readonly<typeof FEATURE_LOG_EVENTS> {}
}

declare module "../base/telemetry/metric-catalog/index.ts" {
  interface MetricCatalog extends Readonly<typeof FEATURE_METRICS> {}
}

declare module "../base/telemetry/drops.ts" {
  interface Bounds extends Record<(typeof SITE_BOUNDS)[number], true> {}
}

export const SITE_BOUNDS = [
  "active_clusters",
  "alarms",
  "canaries",
  "error_series",
  "incident_details",
  "incidents",
  "outside_urls",
  "token_warnings",
  "traffic_rows",
  "traffic_senders",
  "traffic_series",
  "troubled_requests",
  "uptimes",
  "usages",
  "verdicts",
  "visited_services",
  "visitor_filters",
  "watched_endpoints",
  "weak_spots",
] as const;

export const FEATURE_LOG_EVENTS = {
  incident_opened: info("This hub opened an incident"),
  incident_ended: info("This hub ended an incident"),
  outage_found: warn("This hub found that no hub of the federation was running for some time"),
  weak_spot_found: info("This hub found that a service would no longer survive the loss of a cluster or a region"),

  dns_records_changed: info("A hub changed the DNS records of a host, or found them changed"),
  dns_call_failed: warn("A call to the DNS provider failed. `detail` gives the reason"),
  notification_delivered: info("A receiver accepted a notification"),
  notification_failed: warn("An attempt to send a notification failed. `detail` gives the reason"),

  active_cluster_decided: info("The global group stored a step in the change of a service's active cluster"),
  promotion_failed: warn("An attempt to promote a cluster failed, so its service is down. `detail` gives the reason"),

  canary_changed: info("This hub started, advanced, stopped or cleared a canary"),

  site_feed_failed: warn("A region gave a site Worker no update, so it asks the next region or keeps its catalog"),
  site_copy_failed: warn("A site Worker could not read or write its stored or shared catalog"),
  site_cluster_ejected: warn("A site Worker tries a cluster last, because requests to it failed"),
  site_unanswered: warn("No cluster answered a visitor, who got an error page"),
  tunnel_woken: debug("A tunnel object has woken from hibernation with open connections"),
  tunnel_full: warn("A tunnel object refused a request, because it has the most streams that it may have"),
  websocket_cut: warn("A Worker closed a visitor's WebSocket, because a message was too large or too many were unread"),
  tunnel_closed: warn("A tunnel object closed a connection, because its agent was silent, refused or faulty"),
  site_failed: error("A visitor got an error page because of an internal error or invalid variables"),
} as const;

export const NOTIFICATION_METRICS = {
  notifications_attempts_total: counter("Attempts to send a notification, by result: delivered, retried or failed", [
    "result",
  ]),
  notifications_dropped_total: counter("Notifications that were given up after three days, or displaced by newer ones"),
} as const;

/** Metrics of the requests to sites and to `/proxy`. They begin again at 0 when the hub restarts. */
const TRAFFIC_METRICS = {
  traffic_requests_total: counter(
    "Responses to visitors by class, such as `5xx`. `site` is empty for the proxy, and `cluster_id` if none was tried",
    ["namespace", "service", "site", "cluster_id", "status"],
  ),
  traffic_failovers_total: counter("Attempts at this cluster after which another one was tried", [
    "namespace",
    "service",
    "site",
    "cluster_id",
  ]),
  traffic_request_duration_seconds: histogram("Time from a visitor's request to the headers of its response", [
    "namespace",
    "service",
    "cluster_id",
  ]),
  traffic_cluster_up: gauge(
    "1 if the cluster is healthy for the service, and 0 if not. It stays 0 after a removal while the service is down. Absent during drains and maintenance, and at local hubs",
    ["namespace", "service", "cluster_id"],
  ),
  traffic_service_in_maintenance: gauge(
    "1 while all clusters of the service are drained or in maintenance, or all its sites are. Otherwise absent",
    ["namespace", "service"],
  ),
} as const;

export const FEATURE_METRICS = { ...NOTIFICATION_METRICS, ...TRAFFIC_METRICS } as const;
