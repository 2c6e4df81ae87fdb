/** Metrics for membership, gossip and consensus, labelled by group. */
import { counter, gauge, histogram } from "./definition.ts";

export const MEMBERSHIP_METRICS = {
  membership_members: gauge("Members of a group by state, this hub included", ["group", "state"]),
  membership_suspicions_total: counter("Suspicions of members that this hub raised or received, by type of evidence", [
    "group",
    "evidence",
  ]),
  membership_failures_total: counter("Hubs declared failed by this hub's groups", ["group"]),
  membership_refutations_total: counter("Times that this hub refuted a suspicion of itself", ["group"]),
  membership_probes_total: counter("Probes, by result", ["result"]),
  membership_pauses_total: counter("Times that this hub detected that it had been paused", ["group"]),
  membership_links_regained_total: counter("Links opened to members that were already known to be alive", ["group"]),
  membership_joins_refused_total: counter("Joins refused because the group is full", ["group"]),
  membership_table_full_total: counter("Members ignored because the member table is full", ["group"]),
  membership_clones_total: counter("Detections of two running instances with the same hub id", ["group"]),
  membership_contradictions_total: counter(
    "Membership updates ignored because they contradict a linked hub's authenticated identity",
    ["group"],
  ),
  membership_views_sent_total: counter("Complete member lists sent to peers", ["group"]),
} as const;

export const GOSSIP_METRICS = {
  gossip_message_latency_seconds: histogram("Time from the creation of a rumor to its arrival at this hub", ["group"]),
  gossip_queue_depth: gauge("Rumors that wait to be sent", ["group"]),
  gossip_anti_entropy_last_timestamp_seconds: gauge(
    "Unix time of the last anti-entropy exchange. Absent before the first exchange",
    ["group"],
  ),
  gossip_anti_entropy_runs_total: counter("Anti-entropy exchanges started by this hub", ["group"]),
  gossip_anti_entropy_bytes_total: counter("Bytes of rumors sent through anti-entropy", ["group"]),
  gossip_anti_entropy_rumors_total: counter("Rumors received through anti-entropy", ["group"]),
  gossip_rounds_total: counter("Repair rounds", ["group"]),
  gossip_messages_sent_total: counter("Gossip messages sent", ["group"]),
  gossip_messages_received_total: counter("Gossip messages received", ["group"]),
  gossip_rumors_sent_total: counter("Rumors sent", ["group"]),
  gossip_rumors_received_total: counter("Rumors received", ["group"]),
  gossip_duplicates_total: counter("Received rumors that were already known", ["group"]),
  gossip_rejected_total: counter("Received rumors that this hub refused to store", ["group"]),
  gossip_grafts_total: counter("Links that became part of a spanning tree", ["group"]),
  gossip_prunes_total: counter("Links that were taken out of a spanning tree", ["group"]),
  gossip_repairs_total: counter("Rumors announced again because a peer had not confirmed them", ["group"]),
  gossip_hop_limited_total: counter("Rumors not forwarded because they reached the hop limit", ["group"]),
  gossip_dropped_total: counter("Rumors dropped from a full send queue and left to anti-entropy", ["group"]),
  gossip_oversized_total: counter("Rumors too large for a gossip message", ["group"]),
  gossip_unlinked_total: counter("Gossip messages ignored because the sender was not a linked peer", ["group"]),
  gossip_bytes_sent_total: counter("Bytes of gossip sent", ["group"]),
  gossip_bytes_received_total: counter("Bytes of gossip received", ["group"]),
  gossip_bytes_uncompressed_total: counter("Bytes of gossip sent, before compression", ["group"]),
} as const;

export const CONSENSUS_METRICS = {
  consensus_proposal_time_seconds: histogram("Time from receiving a write or ballot to replying", ["group"]),
  consensus_proposals_total: counter("Completed write and ballot requests, by outcome (`ok` or the error code)", [
    "group",
    "outcome",
  ]),
  consensus_has_leader: gauge("1 if this hub knows the group's leader, otherwise 0", ["group"]),
  consensus_is_leader: gauge("1 if this hub leads the group, otherwise 0", ["group"]),
  consensus_has_quorum: gauge("1 if this hub considers enough voters reachable for a commit, otherwise 0", ["group"]),
  consensus_votes_available: gauge("Voters that this hub considers reachable", ["group"]),
  consensus_votes_required: gauge("Votes required for a commit", ["group"]),
  consensus_leader_changes_total: counter(
    "Leader elections observed by this hub, excluding the first leader after its start",
    ["group"],
  ),
  consensus_term: gauge("The group's current Raft term", ["group"]),
  consensus_commit_index: gauge("Index of the last committed log entry", ["group"]),
  consensus_applied_index: gauge("Index of the last log entry that this hub has applied", ["group"]),
  consensus_log_entries: gauge("Log entries since the last snapshot", ["group"]),
  consensus_log_bytes: gauge("Size of the log entries since the last snapshot", ["group"]),
  consensus_snapshot_timestamp_seconds: gauge(
    "Unix time of the last entry in the snapshot. Absent before the first snapshot",
    ["group"],
  ),
  consensus_foreign_messages_total: counter("Raft messages ignored because they belong to another log or replica", [
    "group",
  ]),
  consensus_messages_relayed_total: counter("Raft messages relayed between hubs that have no direct link", ["group"]),
} as const;
