/**
 * The side effects that a state machine may request. The hub turns them into effects, and always persists before it
 * sends.
 */

import type { HttpCheck } from "../checks/outcome.ts";
import type { LocalHealth } from "../load/local-health.ts";
import type { Reply } from "../problem.ts";
import type { LevelOf, LogEvent, LogFields } from "../telemetry/log-events.ts";
import type { Counts } from "../telemetry/metrics.ts";
import type { Removal } from "../telemetry/removals.ts";
import type { ClusterId, DurationMs, GroupId, HubId, HubIdentity, Millis } from "../types.ts";
import type { AuditRecord } from "../wire/audit-records.ts";
import type { MemberState, Rumor } from "../wire/catalog.ts";
import type { Replica } from "../wire/log.ts";
import type { Message } from "../wire/messages.ts";
import type { Added } from "./feature-types.ts";

export interface StoredIdentity {
  /** Increases each time the hub starts. */
  readonly incarnation: number;
  /** Sequence numbers below this may have been used. A restarted hub continues from here, so that it reuses none. */
  readonly seqCeiling: number;
  readonly firstStartedAt: Millis;
  /** A random 48-bit id generated at the first start. A hub that loses its storage gets a new one. */
  readonly replica: number;
}

/** Raft's persistent state apart from the log itself (Raft figure 2). */
export interface StoredVote {
  /**
   * Random id of the group's log, generated when the group is created. It keeps logs of separately created groups
   * apart.
   */
  readonly lineage: number;
  readonly term: number;
  /** The vote in this term. Its `replica` is 0 (unknown) in rows from builds that stored only the hub id. */
  readonly votedFor: Replica | null;
}

/** The stored Raft state of one group. */
export interface StoredLog {
  readonly vote: StoredVote;
  /** The encoded `Snapshot`, or null if none has been taken. */
  readonly snapshot: Uint8Array | null;
  /** Encoded entries with consecutive indexes, starting after the snapshot or at 1. */
  readonly entries: readonly { readonly index: number; readonly bytes: Uint8Array }[];
  /** The highest commit index stored with these entries, or 0 if none was stored. */
  readonly commit: number;
}

/** Encoded rumors by key: the hub's own log, and the records that it keeps for itself. */
export type StoredRecords = ReadonlyMap<string, Uint8Array>;

export type StoredWrite =
  | Added<"write">
  | { readonly table: "identity"; readonly value: StoredIdentity }
  /** Stores one of the `StoredRecords`. Null deletes it. */
  | { readonly table: "record"; readonly key: string; readonly bytes: Uint8Array<ArrayBuffer> | null }
  | { readonly table: "peer"; readonly hubId: HubId; readonly value: HubIdentity | null }
  /** Replaces the stored metrics. */
  | { readonly table: "counts"; readonly value: StoredCounts }
  /** Stores the reply for an Idempotency-Key. Null deletes it. */
  | { readonly table: "outcome"; readonly key: string; readonly value: StoredOutcome | null }
  /** Adds a change to the audit archive, or replaces the one with the same number and part. */
  | { readonly table: "audit-change"; readonly value: ArchivedChange }
  /** Deletes a change from the audit archive, because its request was rejected. */
  | { readonly table: "audit-rejected"; readonly number: number; readonly part: number }
  /** Notes that administrative changes before this time may never have been archived. */
  | { readonly table: "audit-gap"; readonly before: Millis }
  /** Stores term and vote. Null deletes the group's whole Raft state, including snapshot and entries. */
  | { readonly table: "raft-vote"; readonly group: GroupId; readonly value: StoredVote | null }
  /** Stores an encoded `Entry`, together with the commit index at the time of writing. */
  | {
      readonly table: "raft-entry";
      readonly group: GroupId;
      readonly index: number;
      readonly bytes: Uint8Array<ArrayBuffer>;
      readonly commit: number;
    }
  /** Marks a stored entry as committed. */
  | { readonly table: "raft-commit"; readonly group: GroupId; readonly index: number }
  /** Deletes the entries at and after index `from`, which conflict with the leader's log. */
  | { readonly table: "raft-truncate"; readonly group: GroupId; readonly from: number }
  /** Stores an encoded `Snapshot`, replacing the previous one and the entries up to `upTo`. */
  | {
      readonly table: "raft-snapshot";
      readonly group: GroupId;
      readonly upTo: number;
      readonly bytes: Uint8Array<ArrayBuffer>;
    };

/** One administrative change. `number` is that of the gossiped record that counts it. */
export interface ArchivedChange extends AuditRecord {
  readonly part: number;
  readonly category: string;
}

/** A hub's metrics at time `at`, accumulated across restarts. */
export interface StoredCounts {
  readonly at: Millis;
  readonly counts: Counts;
}

/**
 * Interval for persisting metrics that nobody scrapes. An eviction loses at most this much, and each save is a billed
 * row write.
 */
export const KEEP_COUNTS_EVERY_MS: DurationMs = 600_000;

/** How a write with an Idempotency-Key was answered the first time. */
export interface StoredOutcome {
  /** Fingerprint of the request, used to detect reuse of the key for a different request. */
  readonly request: string;
  readonly reply: Reply;
  readonly at: Millis;
}

export type DialFailure = "refused" | "timeout" | "unauthorized" | "unreachable";

export type { CheckOutcome } from "../checks/outcome.ts";

/** One active health check of a cluster. */
export interface Check extends HttpCheck {
  readonly clusterId: ClusterId;
  readonly token: number;
  /** Set if a feature runs it beside the check of the cluster's owner. */
  readonly isExtra?: true;
}

/**
 * Concurrent health checks while clusters answer. The platform allows six pending connections, so at least two remain
 * for calls to peers.
 */
export const MAX_CHECKS_AT_ONCE = 4;
/**
 * Concurrent health checks while clusters hang. The runner must start that many at once, because a queued check would
 * look like a paused hub and its timeout would be ignored.
 */
export const MAX_HUNG_CHECKS = 200;

/**
 * An event from one state machine to the others. The hub delivers it after the call that raised it has returned.
 */
export type Notice =
  | {
      readonly kind: "member-changed";
      readonly group: GroupId;
      readonly hub: HubIdentity;
      readonly incarnation: number;
      readonly from: MemberState | null;
      readonly to: MemberState;
    }
  /** The group's coordinator or term changed, or the group lost its leader. */
  | { readonly kind: "coordinator-changed"; readonly group: GroupId }
  /** This hub started or stopped draining. A draining hub should not lead any group. */
  | { readonly kind: "draining-changed"; readonly draining: boolean }
  /** Another running instance uses this hub's id. */
  | { readonly kind: "clone-detected"; readonly group: GroupId; readonly address: string }
  /** If an agent of this cluster is connected to this hub, it should register again at once. */
  | { readonly kind: "agent-wanted"; readonly clusterId: ClusterId }
  /** MPREG removed something that a user had created. Exactly one hub must raise this, because it is audited. */
  | ({ readonly kind: "removed" } & Removal)
  /** A rumor was applied to the store, from a peer or (`from` null) by this hub itself. */
  | {
      readonly kind: "rumor-applied";
      readonly rumor: Rumor;
      readonly from: HubId | null;
      readonly hops: number;
      /** Set if it is one of many that this hub had missed (GOSSIP-38). */
      readonly isBacklog?: boolean;
    };

export interface Outbox {
  /** Queues a message for `to`. If no link is open, counts the message as unsent and returns false. */
  send(to: HubId, message: Message): boolean;
  connected(to: HubId): boolean;
  /**
   * Requests a link now, even to a hub that is not an overlay neighbour. Returns false if no dial is in progress,
   * because the dial limit is reached or the address is unknown.
   */
  dial(to: HubId): boolean;
  persist(write: StoredWrite): void;
  check(check: Check): void;
  notify(notice: Notice): void;
  log<E extends LogEvent>(level: LevelOf<E>, event: E, fields?: LogFields): void;
}

/** The time and the outbox of one step. A machine must not keep a context beyond that step. */
export interface Context extends Outbox {
  readonly now: Millis;
  readonly health: LocalHealth;
}

/** The context of a part that answers requests in a later step, or has effects of its own. */
export interface ReplyContext extends Context {
  readonly trace: string | null;
  /** Names the caller whose request is being handled. */
  readonly sender: string;
  reply(id: string, reply: Reply): void;
  emit(effect: Added<"effect">): void;
  silent(to: HubId): boolean;
  versionOf(to: HubId): number | null;
}
