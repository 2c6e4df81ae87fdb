/** Metrics for the hub as a whole, its links, its storage and its cost. */
import { counter, gauge } from "./definition.ts";

export const HUB_METRICS = {
  federation_build_info: gauge("Always 1. The labels give the hub's software version and its `MPREG_BUILD`", [
    "version",
    "build",
  ]),
  process_start_time_seconds: gauge("Unix time at which the hub last started"),
  federation_uptime_seconds: gauge("Time since the hub last started"),
  federation_awake_seconds_total: counter("Billable time during which the hub could not hibernate"),
  federation_crashes_total: counter("Hub crashes caused by a bug or a storage failure", ["cause"]),
  federation_incarnation: gauge("The hub's incarnation number, which increases with every start"),
  federation_draining: gauge("1 while the hub is draining or leaving, otherwise 0"),
  federation_planned_stop: gauge(
    "1 for each hub that has left, or has stopped after a drain. `of_hub` is empty for a whole region, also a removed one",
    ["of_region", "of_hub"],
  ),
  federation_health_status: gauge("Result of GET /health: 0 healthy, 1 degraded, 2 unhealthy", ["check"]),
  federation_nodes_total: gauge("Hubs that this hub knows of"),
  federation_nodes_healthy: gauge("Hubs that are alive as far as this hub knows"),
  federation_clusters: gauge("Clusters in the catalog of this hub, by state", ["state"]),
  federation_services: gauge("Services in the catalog of this hub"),
  federation_catalog_version: gauge("Version of this hub's catalog, which increases with every change"),
  federation_requests_total: counter("Requests that this hub received from edges"),
  federation_requests_limited_total: counter("Writes rejected by the per-caller rate limit"),
  federation_requests_shed_total: counter(
    "Requests refused under overload, by the place that refused them and by their class",
    ["stage", "priority"],
  ),
  federation_limit_used: gauge("How much of a configured limit is used", ["limit"]),
  federation_limit_max: gauge("A configured limit", ["limit"]),
  federation_edge_sync_wait_seconds: gauge(
    "Time that edge isolates must wait between two catalog updates from this hub. It is 0 while the hub has free slots",
  ),
  federation_memory_bytes: gauge(
    "Estimated memory of the hub: `own`, or `shared` with the other hubs of its region when they run in one isolate",
    ["part"],
  ),
  federation_cleaned_up_total: counter("Expired entries purged by the periodic cleanup", ["what"]),
  federation_dropped_total: counter("Items that a full table or list evicted or left out, each time that it did so", [
    "bound",
  ]),
  federation_cost_estimated_monthly_usd: gauge(
    "The hub's cost for 30 days, extrapolated from its usage since it started",
  ),
  federation_metric_series_folded_total: counter("Metric updates dropped because the series limit was reached"),
  storage_rows_written_total: counter("Billable rows written to storage, including index rows"),
  storage_transactions_total: counter("Write transactions, at most one per event"),
  storage_alarms_set_total: counter("Alarms set, each billed as a row written"),
  storage_alarms_rung_total: counter("Alarms fired, each billed as a request"),
  storage_errors_total: counter("Failed storage writes, by operation", ["operation"]),
} as const;

export const LINK_METRICS = {
  federation_links_open: gauge("Peer links that are open"),
  federation_link_dials_total: counter("Connection attempts to peers"),
  federation_link_dials_failed_total: counter("Failed connection attempts to peers, by reason", ["reason"]),
  federation_link_dials_dropped_total: counter("Skipped connection attempts to peers, by reason", ["reason"]),
  federation_links_silent_total: counter("Links that were closed because the peer did not answer on them"),
  federation_links_refused_total: counter("Links refused because a limit was reached, by reason", ["reason"]),
  federation_peers_refused_total: counter("Peers that were refused, by reason", ["reason"]),
  federation_clones_detected_total: counter("Detections of another running instance with this hub's id"),
  federation_peer_requests_total: counter("Billable requests from peers, which open a link or post frames"),
  federation_socket_messages_total: counter(
    "Messages received over sockets of peers, agents and clients, billed as a twentieth of a request each",
  ),
  federation_frames_sent_total: counter("Frames sent on peer links"),
  federation_frames_received_total: counter("Frames received on peer links"),
  federation_frames_rejected_total: counter("Received frames that were dropped, by reason", ["reason"]),
  federation_bytes_sent_total: counter("Bytes sent on peer links"),
  federation_bytes_received_total: counter("Bytes received on peer links"),
  federation_messages_unsent_total: counter(
    "Messages not sent because the peer has no link or too old a protocol version, by kind",
    ["kind"],
  ),
  federation_messages_parted_total: counter("Messages split into parts because they exceed the frame size, by kind", [
    "kind",
  ]),
  federation_messages_oversized_total: counter(
    "Messages dropped because they are too large and cannot be split, by kind",
    ["kind"],
  ),
  federation_message_parts_dropped_total: counter(
    "Split messages discarded before all their parts arrived, by reason",
    ["reason"],
  ),
} as const;
