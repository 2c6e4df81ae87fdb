/** Metrics for membership, gossip and consensus, labelled by group. */
import { counter, gauge, histogram } from "./definition.ts";

export const MEMBERSHIP_METRICS = {
  membership_members: gauge("Members of a group by state, this hub included", ["group", "state"]),
  membership_suspicions_total: counter("Hubs that this hub began to suspect, by what spoke against them", [
    "group",
    "evidence",
  ]),
  membership_failures_total: counter("Hubs declared failed by this hub's groups", ["group"]),
  membership_refutations_total: counter("Suspicions of this hub that it refuted", ["group"]),
  membership_probes_total: counter("Probes, by result", ["result"]),
  membership_pauses_total: counter("Pauses of this hub that it noticed afterwards", ["group"]),
  membership_links_regained_total: counter("Links to living members that were lost and came back", ["group"]),
  membership_joins_refused_total: counter("Hubs that were not let in, as the group is full", ["group"]),
  membership_table_full_total: counter("Members that were not kept, as the table is full", ["group"]),
  membership_clones_total: counter("Second runs of a hub that were noticed, this one's or a peer's", ["group"]),
  membership_contradictions_total: counter("News of a linked hub that contradict what it has proven of itself", [
    "group",
  ]),
  membership_views_sent_total: counter("Whole views of the group sent to a peer", ["group"]),
} as const;

export const GOSSIP_METRICS = {
  gossip_message_latency_seconds: histogram("From the making of a rumor to its arrival here", ["group"]),
  gossip_queue_depth: gauge("Rumors that wait to be sent", ["group"]),
  gossip_anti_entropy_last_timestamp_seconds: gauge(
    "When views were last compared with a peer's, in seconds since 1970; absent before the first time",
    ["group"],
  ),
  gossip_anti_entropy_runs_total: counter("Comparisons of views that this hub began with a peer", ["group"]),
  gossip_anti_entropy_bytes_total: counter("Bytes of rumors sent as a comparison found them missing", ["group"]),
  gossip_anti_entropy_rumors_total: counter("Rumors that came by comparison, not by push", ["group"]),
  gossip_rounds_total: counter("Repair ticks", ["group"]),
  gossip_messages_sent_total: counter("Gossip messages sent", ["group"]),
  gossip_messages_received_total: counter("Gossip messages received", ["group"]),
  gossip_rumors_sent_total: counter("Rumors sent", ["group"]),
  gossip_rumors_received_total: counter("Rumors received", ["group"]),
  gossip_duplicates_total: counter("Rumors received that were known", ["group"]),
  gossip_rejected_total: counter("Rumors received that the store refused", ["group"]),
  gossip_grafts_total: counter("Links that became part of a spanning tree", ["group"]),
  gossip_prunes_total: counter("Links that were taken out of a spanning tree", ["group"]),
  gossip_repairs_total: counter("Rumors announced again by repair ticks, as a peer had not confirmed them", ["group"]),
  gossip_hop_limited_total: counter("Rumors that were not passed on, at the limit of hops", ["group"]),
  gossip_dropped_total: counter("Rumors dropped from a full queue; comparison brings them later", ["group"]),
  gossip_oversized_total: counter("Rumors that no message can hold", ["group"]),
  gossip_unlinked_total: counter("Gossip messages that found no link", ["group"]),
  gossip_bytes_sent_total: counter("Bytes of gossip sent", ["group"]),
  gossip_bytes_received_total: counter("Bytes of gossip received", ["group"]),
  gossip_bytes_uncompressed_total: counter("Bytes of gossip sent, before compression", ["group"]),
} as const;

export const CONSENSUS_METRICS = {
  consensus_proposal_time_seconds: histogram("From a write or a ballot to the answer", ["group"]),
  consensus_proposals_total: counter("Writes and ballots that were answered: `ok`, or the code of the refusal", [
    "group",
    "outcome",
  ]),
  consensus_has_leader: gauge("1 when this hub knows who leads the group, else 0", ["group"]),
  consensus_is_leader: gauge("1 on the hub that leads the group, else 0", ["group"]),
  consensus_has_quorum: gauge("1 when enough voters are there for a commit, as far as this hub knows, else 0", [
    "group",
  ]),
  consensus_votes_available: gauge("Voters that are there, as far as this hub knows", ["group"]),
  consensus_votes_required: gauge("Votes that a commit takes", ["group"]),
  consensus_leader_changes_total: counter(
    "Elections that this hub saw end with a leader, after the first since its start",
    ["group"],
  ),
  consensus_term: gauge("Term of the group", ["group"]),
  consensus_commit_index: gauge("Last entry that is committed", ["group"]),
  consensus_applied_index: gauge("Last entry that this hub has applied", ["group"]),
  consensus_log_entries: gauge("Entries after the snapshot", ["group"]),
  consensus_log_bytes: gauge("Bytes of the entries after the snapshot", ["group"]),
  consensus_snapshot_timestamp_seconds: gauge(
    "Time of the last entry that the snapshot holds, in seconds since 1970; absent before the first snapshot",
    ["group"],
  ),
  consensus_foreign_messages_total: counter("Messages of another log than this hub's", ["group"]),
  consensus_messages_relayed_total: counter("Messages passed on between hubs without a link", ["group"]),
} as const;
