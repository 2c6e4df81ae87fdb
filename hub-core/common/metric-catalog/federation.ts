/** Metrics for the hub as a whole, its links, its storage and its cost. */
import { counter, gauge } from "./definition.ts";

export const HUB_METRICS = {
  federation_build_info: gauge("Always 1: the software that the hub runs, and its `MPREG_BUILD`", ["version", "build"]),
  process_start_time_seconds: gauge("When this run of the hub began, in seconds since 1970"),
  federation_uptime_seconds: gauge("Time since this run of the hub began"),
  federation_awake_seconds_total: counter("Time in memory without being free to hibernate, which the platform bills"),
  federation_crashes_total: counter("Runs of the hub that ended in a defect or because storage failed", ["cause"]),
  federation_incarnation: gauge("Goes up with every start of the hub"),
  federation_draining: gauge("1 while the hub is draining or leaves, else 0"),
  federation_health_status: gauge("What GET /health says: 0 healthy, 1 degraded, 2 unhealthy", ["check"]),
  federation_nodes_total: gauge("Hubs that this hub knows of"),
  federation_nodes_healthy: gauge("Hubs that are alive as far as this hub knows"),
  federation_clusters: gauge("Clusters in the catalog of this hub, by state", ["state"]),
  federation_services: gauge("Services in the catalog of this hub"),
  federation_catalog_version: gauge("Goes up with every change of this hub's catalog"),
  federation_requests_total: counter("Questions that edges asked this hub"),
  federation_requests_limited_total: counter("Writes that were refused, as their caller makes too many"),
  federation_limit_used: gauge("How much of a configured limit is used", ["limit"]),
  federation_limit_max: gauge("A configured limit", ["limit"]),
  federation_memory_bytes: gauge(
    "Estimated memory of the hub: `own`, or `shared` with the other hubs of its region when they run in one isolate",
    ["part"],
  ),
  federation_cleaned_up_total: counter("What was forgotten as its time had passed, every cleanup_interval", ["what"]),
  federation_cost_estimated_monthly_usd: gauge("What the hub would cost in 30 days like the time since it started"),
  federation_metric_series_folded_total: counter("Counts of series that were not kept, at the limit of series"),
  storage_rows_written_total: counter("Rows written to storage, those of indexes included, as the platform bills them"),
  storage_transactions_total: counter("Transactions that wrote to storage: one for each event that had to"),
  storage_alarms_set_total: counter("Alarms set, each billed as a row written"),
  storage_alarms_rung_total: counter("Alarms that rang, each billed as a request"),
  storage_errors_total: counter("Writes to storage that failed, by what was written", ["operation"]),
} as const;

export const LINK_METRICS = {
  federation_links_open: gauge("Peer links that are open"),
  federation_link_dials_total: counter("Dials to peers"),
  federation_link_dials_failed_total: counter("Dials that came to nothing, by reason", ["reason"]),
  federation_link_dials_dropped_total: counter("Dials that were not tried, by reason", ["reason"]),
  federation_links_silent_total: counter("Links that were closed because the peer did not answer on them"),
  federation_links_refused_total: counter("Links that were refused at a limit, by reason", ["reason"]),
  federation_peers_refused_total: counter("Peers that were refused, by reason", ["reason"]),
  federation_clones_detected_total: counter("Other runs of this hub that were noticed"),
  federation_peer_requests_total: counter(
    "Requests of peers, each billed: links that they opened, and what they posted",
  ),
  federation_socket_messages_total: counter(
    "Messages received over sockets of peers and agents, billed as a twentieth of a request each",
  ),
  federation_frames_sent_total: counter("Frames sent on peer links"),
  federation_frames_received_total: counter("Frames received on peer links"),
  federation_frames_rejected_total: counter("Frames that were counted and dropped, by reason", ["reason"]),
  federation_bytes_sent_total: counter("Bytes sent on peer links"),
  federation_bytes_received_total: counter("Bytes received on peer links"),
  federation_messages_unsent_total: counter(
    "Messages for peers without a link, or of a version that does not know them, by kind",
    ["kind"],
  ),
  federation_messages_parted_total: counter("Messages sent in parts, as no frame can hold them, by kind", ["kind"]),
  federation_messages_oversized_total: counter(
    "Messages that no frame can hold, nor the parts that they may have, by kind",
    ["kind"],
  ),
  federation_message_parts_dropped_total: counter(
    "Messages in parts that were dropped before they were whole, by reason",
    ["reason"],
  ),
} as const;
