/** Metrics for the cluster registry, eventual keys, routing and edge requests. */
import { counter, histogram } from "./definition.ts";

export const REGISTRY_METRICS = {
  registry_registrations_total: counter("Clusters registered or replaced"),
  registry_registrations_refused_total: counter("Registrations that were refused, by code", ["code"]),
  registry_checks_total: counter("Health checks of clusters, by outcome", ["outcome"]),
  registry_agents_connected_total: counter(
    "Sockets that agents of clusters have opened, or that outlived the hub's memory",
  ),
  registry_agents_disconnected_total: counter("Sockets of agents that have ended"),
  registry_doubts_total: counter("Checks that were asked for by who could not reach a cluster"),
  registry_cluster_transitions_total: counter("Changes of a cluster's state, by the new one", ["to"]),
  registry_clusters_deregistered_total: counter("Clusters removed, as they had been gone for too long"),
  registry_clusters_adopted_total: counter("Clusters of dead hubs that this hub took itself"),
  registry_clusters_assigned_total: counter("Clusters that this hub offered to others and they took"),
  registry_clusters_taken_total: counter("Clusters that this hub was offered and took, by purpose", ["purpose"]),
  registry_clusters_evacuated_total: counter("Clusters that a draining hub offered to others"),
  registry_adoptions_without_room_total: counter("Clusters of dead hubs for which no hub had room, at each try"),
  registry_assignments_undeliverable_total: counter("Offers of clusters that found no link"),
  registry_records_published_total: counter("Records that this hub wrote, by kind", ["kind"]),
  registry_records_displaced_total: counter("Records of this hub that made room for others, by kind", ["kind"]),
  registry_rumors_rejected_total: counter("Records of others that were not kept, by the limit", ["limit"]),
  registry_log_recoveries_total: counter("Times that this hub's own log came back from its peers"),
  registry_stored_records_unreadable_total: counter("Stored records that this version cannot read"),
  state_conflicts_total: counter("Concurrent writes of a merged key, by the strategy that settled them", ["strategy"]),
  state_clock_skew_refused_total: counter("Writes refused, as the clock of their hub is too far ahead"),
  state_words_taken_over_total: counter("Writes of departed hubs that this one keeps for them"),
  state_words_too_large_total: counter("Writes of departed hubs that are too large to be kept"),
  state_keys_forgotten_total: counter("Deleted keys of which nothing is left"),
} as const;

export const ROUTING_METRICS = {
  routing_decisions_total: counter(
    "Routing decisions, of edges and of hubs: `chosen`, or why not, and where the latency was known from",
    ["outcome", "source"],
  ),
  routing_rebuilds_total: counter("Parts of the routing tables that were built anew", ["of"]),
  routing_rows_written_total: counter("Rows of the routing tables that were written"),
  routing_soundings_total: counter("Measurements of the way to a cluster, by outcome", ["outcome"]),
} as const;

/** Metrics that an edge counts and the hubs of its region aggregate. */
export const EDGE_METRICS = {
  edge_requests_total: counter("Requests by route: a path's template, `forwarded` to another region, or `none`", [
    "route",
    "method",
    "status",
  ]),
  edge_request_duration_seconds: histogram("From a request to the first byte of its answer", ["route"]),
  edge_proxy_attempts_total: counter(
    "Clusters that were asked for the answer to a proxied request, by how that ended",
    ["outcome"],
  ),
  edge_proxy_ejections_total: counter(
    "Clusters that an edge puts last for a while, by how its last request there ended",
    ["reason"],
  ),
  edge_hubs_unreachable_total: counter("Calls to a hub of this region that failed or took too long", ["reason"]),
  edge_regions_unreachable_total: counter("Requests for another region whose edge did not answer", ["to"]),
} as const;
