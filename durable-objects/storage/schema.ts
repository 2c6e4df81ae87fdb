/** Tables for the state that must survive an eviction. A hub rebuilds everything else from its peers. */
import { customType, index, integer, primaryKey, sqliteTable, text } from "drizzle-orm/sqlite-core";
import { parseExactly } from "../../hub-core/base/json/exact-json.ts";
import type { StoredOutcome } from "../../hub-core/base/machine/outbox.ts";
import type { Counts } from "../../hub-core/base/telemetry/metrics.ts";
import type { HubIdentity } from "../../hub-core/base/types.ts";

/** Drizzle's blob column needs Node's Buffer, which the platform offers only in compatibility mode. */
const bytes = customType<{ data: Uint8Array; driverData: ArrayBuffer | Uint8Array }>({
  dataType: () => "blob",
  toDriver: (value) => value,
  fromDriver: (value) => new Uint8Array(value),
});

/** Drizzle's JSON column would round high-precision numbers in a cluster's metadata. */
const outcomeJson = customType<{ data: StoredOutcome; driverData: string }>({
  dataType: () => "text",
  toDriver: (value) => JSON.stringify(value),
  fromDriver: (text) => parseExactly(text) as unknown as StoredOutcome,
});

/** This table has a single row. */
export const identity = sqliteTable("identity", {
  id: integer().primaryKey(),
  incarnation: integer().notNull(),
  seqCeiling: integer("seq_ceiling").notNull(),
  firstStartedAt: integer("first_started_at").notNull(),
  /** 0 in rows that predate replica ids. The hub then generates one. */
  replica: integer().notNull().default(0),
});

/** The encoded records by key. One column of a row has the record, and `rowOf` in `hub-core/migrations` says which. */
export const records = sqliteTable("records", {
  key: text().primaryKey(),
  bytes: bytes().notNull(),
  newest: bytes(),
});

/** A single row with the hub's saved metric counters. */
export const counts = sqliteTable("counts", {
  id: integer().primaryKey(),
  at: integer().notNull(),
  counts: text({ mode: "json" }).$type<Counts>().notNull(),
});

export const peers = sqliteTable("peers", {
  hubId: text("hub_id").primaryKey(),
  identity: text({ mode: "json" }).$type<HubIdentity>().notNull(),
});

/** Responses to writes, by Idempotency-Key, so that a retry is recognized after a crash. */
export const outcomes = sqliteTable("outcomes", {
  key: text().primaryKey(),
  outcome: outcomeJson().notNull(),
});

/** Accepted peer tokens that have not expired. They are stored to prevent a replay after a restart. */
export const usedTokens = sqliteTable("used_tokens", {
  jti: text().primaryKey(),
  expiresAt: integer("expires_at").notNull(),
});

/** Persistent Raft state per group (Raft paper, figure 2). A group without a row here has no log. */
export const raftVotes = sqliteTable("raft_votes", {
  group: text("group_id").primaryKey(),
  lineage: integer().notNull(),
  term: integer().notNull(),
  votedFor: text("voted_for"),
  /** 0 if no vote was cast, or if the vote predates replica ids. */
  votedReplica: integer("voted_replica").notNull().default(0),
});

/**
 * This table is `WITHOUT ROWID`, which Drizzle cannot declare. It therefore needs no index, whose rows the platform
 * would bill and whose pages every write would wait for.
 */
export const raftEntries = sqliteTable(
  "raft_entries",
  {
    group: text("group_id").notNull(),
    index: integer("entry_index").notNull(),
    bytes: bytes().notNull(),
    /** The commit index at the time this entry was written. */
    commit: integer("commit_index").notNull().default(0),
  },
  (table) => [primaryKey({ columns: [table.group, table.index] })],
);

/** The latest snapshot, split into parts because the platform limits a row to 2 MB. */
export const raftSnapshots = sqliteTable(
  "raft_snapshots",
  {
    group: text("group_id").notNull(),
    part: integer().notNull(),
    bytes: bytes().notNull(),
  },
  (table) => [primaryKey({ columns: [table.group, table.part] })],
);

/** The archive of administrative changes. This table and the next are `WITHOUT ROWID` too. */
export const auditChanges = sqliteTable(
  "audit_changes",
  {
    number: integer().notNull(),
    part: integer().notNull(),
    category: text().notNull(),
    /** The archive's own day on which the row was written. */
    day: integer().notNull(),
    action: text().notNull(),
    target: text().notNull(),
    subject: text().notNull(),
    role: text({ enum: ["viewer", "operator", "admin", "agent"] }),
    tokenId: text("token_id"),
    requestId: text("request_id").notNull(),
    at: integer().notNull(),
    until: integer().notNull(),
    count: integer().notNull(),
    unsettled: integer().notNull(),
  },
  (table) => [primaryKey({ columns: [table.number, table.part] }), index("audit_changes_at").on(table.at)],
);

/** The times before which the archive may lack changes. An empty action stands for all. */
export const auditGaps = sqliteTable(
  "audit_gaps",
  {
    reason: text({ enum: ["expired", "full", "not_archived"] }).notNull(),
    action: text().notNull(),
    before: integer("missing_before").notNull(),
  },
  (table) => [primaryKey({ columns: [table.reason, table.action] })],
);

/** A single row with the number of days that the archive has counted, and the time when the last one began. */
export const auditDays = sqliteTable("audit_days", {
  id: integer().primaryKey(),
  day: integer().notNull(),
  at: integer().notNull(),
});
