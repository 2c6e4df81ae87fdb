/** All log events, each with its fixed level and its meaning. Logging an unlisted event is a type error. */

export const LOG_LEVELS = ["debug", "info", "warn", "error"] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

const debug = (meaning: string) => ({ level: "debug", meaning }) as const;
const info = (meaning: string) => ({ level: "info", meaning }) as const;
const warn = (meaning: string) => ({ level: "warn", meaning }) as const;
const error = (meaning: string) => ({ level: "error", meaning }) as const;

const HUB = {
  hub_loaded: debug("A run of the hub has read its storage"),
  hub_started: info("A run of the hub has begun"),
  cleaned_up: debug("What is past its time was forgotten"),
  hub_draining: info("The hub hands over its duties"),
  hub_undrained: info("The hub takes duties again"),
  hub_leaving: info("The hub takes no new work, and leaves when it has finished what it has"),
  hub_started_again: info("A hub that had left is undrained, and starts anew"),
  hub_left: info("The hub has left the federation, until its next start"),
  hub_left_unfinished: warn("The hub has left as its time was up, with work that was not finished"),
  hub_not_started: error("The hub could not begin: its configuration or its storage is at fault"),
  hub_crashed: error("A run ended in a defect or because storage failed; the next begins at once"),
  alarm_not_set: error("The platform refused an alarm: the hub may sleep too long"),
  clone_detected: warn("Another run of this very hub is alive somewhere"),
  region_removed: info("A hub belongs to a region that was voted out"),
} as const;

const AUDIT = {
  change_made: info("Somebody changed something: who, what, and by which token. None of these lines is left out"),
} as const;

const LINKS = {
  dial_failed: debug("A peer was not reached"),
  peer_address_invalid: warn("A peer says an address that nobody can dial"),
  peer_refused: warn("A peer was turned away; `reason` is that of `federation_peers_refused_total`"),
  link_silent: warn("A peer did not answer on an open link, which was closed to be dialled again"),
  link_over_limit: debug("A link was let go, at the limit of links"),
  frame_rejected: warn("The first frame of a link that could not be read"),
  message_oversized: error("A message fits no frame, and was not sent"),
} as const;

const MEMBERSHIP = {
  member_changed: info("A hub is alive, suspected, or has left"),
  member_failed: warn("A hub was declared failed"),
  all_links_lost: warn("The hub has lost every link of a group at once: it suspects itself"),
  contact_dropped: warn("A hub to be redialled was forgotten, at the limit of contacts"),
  join_refused: warn("A hub was not let in: the group is full"),
  join_refused_by_parent: error("This hub was not let in: its group is full"),
  member_contradicted: warn("A hub tells of another what that one has proven otherwise"),
  member_forgotten: info("A hub that was gone for long is not redialled any more"),
  peer_clone_detected: warn("Two runs of a peer are alive"),
  refuted: info("Others suspected this hub, and it said that it lives"),
} as const;

const GOSSIP = {
  gossip_rumor_oversized: warn("A rumor fits no message, and is not spread"),
  gossip_receipt_lost: warn("The receipt of a test message went in circles"),
  gaps_asked_for_again: info("Records of a hub were missing, and are asked for once more"),
} as const;

const CONSENSUS = {
  consensus_founded: info("A group has got its log"),
  consensus_leader: info("This hub leads the group"),
  consensus_follows: debug("The group has another leader"),
  consensus_stepped_down: warn("This hub led the group and lost touch with its quorum"),
  consensus_transfer: info("Leadership is being handed over"),
  consensus_compacted: debug("The log was replaced by a snapshot"),
  consensus_reads_abandoned: debug("Reads wait for the next leader"),
  consensus_second_leader: error("Two hubs lead in one term: a defect, or forged messages"),
  consensus_committed_contradicted: error("A leader contradicts what was committed: a defect, or lost storage"),
  consensus_entry_unreadable: error("An entry of the leader cannot be read"),
  consensus_snapshot_unreadable: error("A snapshot of the leader cannot be read"),
  coordinator_elected: info("Another hub speaks for a group"),
  two_leaders_in_a_term: error("Two hubs say that they lead a group in one term"),
  stands_in: info("This hub acts for its parent, which is gone"),
  stands_in_no_more: info("The parent is back, or another hub acts for it"),
} as const;

const REGISTRY = {
  cluster_state_changed: info("A cluster passes its checks, or does not any more"),
  cluster_assigned: info("A cluster whose hub is gone was given to another"),
  cluster_taken_over: info("A cluster registered here that another hub had"),
  cluster_claimed_again: info("Two hubs had a cluster, and this one keeps it"),
  cluster_withdrawn: info("Two hubs had a cluster, and the other keeps it"),
  cluster_deregistered: info("A cluster was gone for too long, and was removed"),
  clusters_discarded_after_absence: warn("The hub was away so long that others have its clusters"),
  stored_record_unreadable: error("A stored record cannot be read by this version"),
  own_log_recovered_from_peers: warn("The hub had lost its storage and got its records back from its peers"),
  state_discarded_after_absence: warn("The hub was away so long that what it kept of the merged state is void"),
  state_clock_skew: warn("The clock of a hub is too far ahead: its writes are refused"),
} as const;

/** Events for requests with a sampled `traceparent`. Each component that handles such a request logs one line. */
const TRACED = {
  request_answered: info("An edge has answered a traced request"),
  question_asked: info("A hub takes up a traced question"),
  write_taken: info("The leader of a group has taken a traced write or ballot for its log"),
} as const;

const EDGE = {
  hub_unreachable: warn("A hub of this region did not answer"),
  region_unreachable: warn("The edge of another region did not answer"),
  upload_broken_off: warn("A body that was too large was not taken to its end"),
  mirror_unreadable: error("What a hub tells of its catalog cannot be read by this build: hubs are asked instead"),
  issuer_away: warn("The issuer of tokens does not tell its keys; those that are known go on counting"),
  authentication_off: warn("Whoever reaches this edge may do all that an admin may"),
  deployment_misconfigured: error("The variables of this deployment are not valid: every request fails"),
  edge_failed: error("A defect at the edge: the request got 500"),
} as const;

export const LOG_EVENTS = {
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

export type LogEvent = keyof typeof LOG_EVENTS;
export type LevelOf<E extends LogEvent> = (typeof LOG_EVENTS)[E]["level"];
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
