/** The federation's log events, each with its fixed level and its meaning. Logging an unlisted event is a type error. */
import { LOG_LEVELS } from "./log-levels.ts";

export { LOG_LEVELS };
export type LogLevel = (typeof LOG_LEVELS)[number];

export const debug = (meaning: string) => ({ level: "debug", meaning }) as const;
export const info = (meaning: string) => ({ level: "info", meaning }) as const;
export const warn = (meaning: string) => ({ level: "warn", meaning }) as const;
export const error = (meaning: string) => ({ level: "error", meaning }) as const;

const HUB = {
  hub_loaded: debug("The hub loaded its stored state"),
  hub_started: info("The hub started"),
  cleaned_up: debug("Expired entries were purged"),
  hub_draining: info("The hub is handing over its clusters and leadership"),
  hub_undrained: info("The hub was undrained and accepts clusters and leadership again"),
  hub_leaving: info("The hub accepts no new work and will leave when its current work is done"),
  hub_started_again: info("A hub that had left was undrained and is restarting"),
  hub_left: info("The hub left the federation until its next start"),
  hub_stays: warn("The hub cancelled its shutdown, because one of its groups would have lost its quorum"),
  hub_left_unfinished: warn("The hub reached its shutdown deadline and left with unfinished work"),
  hub_not_started: error("The hub failed to start because of its configuration or storage"),
  hub_crashed: error("The hub crashed because of a bug or a storage failure, and restarts immediately"),
  alarm_not_set: error("Setting the Durable Object alarm failed, so the hub may wake up late"),
  clone_detected: warn("Another running instance uses this hub's id"),
  region_removed: info("A hub belongs to a region that was removed by a vote"),
} as const;

const AUDIT = {
  change_made: info("Audit record of a change, with its caller, target and token. These lines are never dropped"),
} as const;

const LINKS = {
  dial_failed: debug("A connection attempt to a peer failed"),
  peer_address_invalid: warn("A peer advertised an invalid address"),
  peer_refused: warn("A peer was refused. `reason` has the same values as in `federation_peers_refused_total`"),
  link_silent: warn("A link was closed and will be redialled because the peer stopped responding"),
  link_over_limit: debug("A link was closed because the hub reached its link limit"),
  frame_rejected: warn("A frame could not be decoded. This is logged once per link"),
  message_oversized: error("A message was too large to send"),
} as const;

const MEMBERSHIP = {
  member_changed: info("A member became alive, became suspect or left"),
  member_failed: warn("A hub was declared failed"),
  all_links_lost: warn("The hub lost all its links in a group at once and assumes that it is isolated"),
  contact_dropped: warn("A hub will not be redialled because the contact list is full"),
  join_refused: warn("A hub could not join because the group is full"),
  join_refused_by_parent: error("This hub could not join because its group is full"),
  member_contradicted: warn("Ignored gossip about a member that contradicts what the member itself reported"),
  member_forgotten: info("A long-absent hub was removed from the member list and is no longer redialled"),
  peer_clone_detected: warn("Two running instances use the same peer id"),
  refuted: info("This hub refuted a suspicion that it had failed"),
} as const;

const GOSSIP = {
  gossip_rumor_oversized: warn("A record is too large for a gossip message and was not sent"),
  gossip_receipt_lost: warn("Dropped a test-message receipt that exceeded its hop limit"),
  gaps_asked_for_again: info("Missing records of another hub were requested again"),
} as const;

const CONSENSUS = {
  consensus_founded: info("This hub created the group's Raft log"),
  consensus_two_logs: error("The group has two Raft logs. Run `mpreg keep-log`"),
  consensus_log_replaced: warn("This hub deleted its Raft log, and joins the other log that its group has"),
  consensus_leader: info("This hub became the group's leader"),
  consensus_follows: debug("This hub follows a new leader"),
  consensus_stepped_down: warn(
    "This hub stepped down as leader because it lost its quorum or was removed from the voters",
  ),
  consensus_transfer: info("Leadership is being handed over"),
  consensus_compacted: debug("The Raft log was compacted into a snapshot"),
  consensus_reads_abandoned: debug("The leader could not confirm some reads, so they will be retried"),
  consensus_second_leader: error(
    "A second hub claimed to lead the same term, which indicates a bug or forged messages",
  ),
  consensus_committed_contradicted: error(
    "The leader's entries conflict with committed ones, which indicates a bug or lost storage",
  ),
  consensus_entry_unreadable: error("A log entry from the leader is invalid or cannot be decoded"),
  consensus_snapshot_unreadable: error("A snapshot from the leader cannot be decoded"),
  coordinator_elected: info("A group elected a coordinator"),
  two_leaders_in_a_term: error("Two hubs were reported as leaders of the same group and term"),
  stands_in: info("This hub became acting coordinator in place of its parent"),
  stands_in_no_more: info("This hub is no longer acting coordinator"),
  became_full: info(
    "This local hub now fetches the clusters of other regions too. `reason` is `replacement` or `coordinator`",
  ),
  became_lean: info("This local hub has dropped the clusters of other regions"),
} as const;

const REGISTRY = {
  cluster_state_changed: info("A cluster's health state changed"),
  cluster_assigned: info("A cluster whose hub is gone was assigned to another hub"),
  cluster_taken_over: info("A cluster that belonged to another hub registered with this hub"),
  cluster_claimed_again: info("Two hubs claimed the same cluster, and this hub keeps it"),
  cluster_withdrawn: info("Two hubs claimed the same cluster, and the other hub keeps it"),
  declared_cluster_registered: info("This hub registered or changed a cluster of a declaration"),
  cluster_deregistered: info("A cluster was removed after being down for too long"),
  tombstones_released: warn(
    "Tombstones were discarded to free space. The hubs listed in `without` have left without confirming them",
  ),
  stored_record_unreadable: error("A stored record cannot be read by this version"),
  own_log_recovered_from_peers: warn("The hub recovered its records from its peers after losing its storage"),
  state_clock_skew: warn("An eventual key has timestamps from a clock that was too far ahead"),
} as const;

/** Events for requests with a sampled `traceparent`. Each component that handles such a request logs one line. */
const TRACED = {
  request_answered: info("An edge answered a traced request"),
  question_asked: info("A hub received a traced request"),
  write_taken: info("A group's leader received a traced write or ballot"),
} as const;

const EDGE = {
  hub_unreachable: warn("A hub of this region did not answer"),
  region_unreachable: warn("The edge of another region did not answer"),
  shedding_load: warn("The edge, its gate or a hub refuses requests for overload, after 15 s without a refusal"),
  upload_broken_off: warn("The edge stopped reading an oversized request body"),
  edge_sync_failed: warn("A region gave an edge no current catalog, so it asks the next region or keeps its own"),
  edge_copy_failed: warn("An edge could not read or write its stored or shared catalog"),
  mirror_unreadable: error("The edge cannot decode a hub's catalog updates, so it sends requests to the hubs instead"),
  issuer_away: warn("The token issuer's keys could not be fetched, so the cached keys stay in use"),
  authentication_off: warn("Authentication is off, so every caller of this edge has admin rights"),
  deployment_misconfigured: error("Every request fails because the deployment's variables are invalid"),
  edge_failed: error("A request failed with 500 because of an internal error at the edge"),
} as const;

export const CORE_LOG_EVENTS = {
  ...HUB,
  ...AUDIT,
  ...LINKS,
  ...MEMBERSHIP,
  ...GOSSIP,
  ...CONSENSUS,
  ...REGISTRY,
  ...TRACED,
  ...EDGE,
} as const;

/** Features add theirs with `declare module`. */
export interface LogEvents extends Readonly<typeof CORE_LOG_EVENTS> {}

export type LogEvent = keyof LogEvents;
export type LevelOf<E extends LogEvent> = LogEvents[E]["level"];
export type LogFields = Readonly<Record<string, string | number | boolean | null>>;
export type Log = <E extends LogEvent>(level: LevelOf<E>, event: E, fields?: LogFields) => void;

export interface LogLine extends LogFields {
  readonly time: string;
  readonly level: LogLevel;
  readonly event: string;
  readonly node_id: string;
}

export interface LogQuery {
  /** The lowest level to return. */
  readonly level: LogLevel;
  /** The `position` of an earlier page. */
  readonly after?: string | undefined;
}

export interface LogPage {
  readonly lines: readonly LogLine[];
  readonly position: string;
  /** Lines since `after` were evicted, or may have been lost in a restart. */
  readonly gap: boolean;
}
