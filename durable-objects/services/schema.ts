/** The tables of the traffic archive. Their migrations are in `storage/`, because a database has one sequence of them. */
import { index, integer, primaryKey, sqliteTable, text } from "drizzle-orm/sqlite-core";
import { STEPS } from "../../hub-core/services/traffic/figures.ts";
import { type Figures, type StoredJournal, UPTIME_STATES } from "../../hub-core/services/traffic/rows.ts";

/** The figures of one series in one minute, hour or day. The table is `WITHOUT ROWID`. */
export const traffic = sqliteTable(
  "traffic",
  {
    step: text({ enum: STEPS }).notNull(),
    at: integer().notNull(),
    namespace: text().notNull(),
    service: text().notNull(),
    site: text().notNull(),
    cluster: text().notNull(),
    figures: text({ mode: "json" }).$type<Figures>().notNull(),
  },
  (table) => [
    primaryKey({ columns: [table.step, table.at, table.namespace, table.service, table.site, table.cluster] }),
  ],
);

/** This table has a single row. */
export const trafficJournal = sqliteTable("traffic_journal", {
  id: integer().primaryKey(),
  at: integer().notNull(),
  rows: text({ mode: "json" }).$type<StoredJournal["rows"]>().notNull(),
});

/** This table has a single row. It is apart from the journal, whose frequent writes would copy it. */
export const recentRequests = sqliteTable("recent_requests", {
  id: integer().primaryKey(),
  requests: text({ mode: "json" }).$type<NonNullable<StoredJournal["requests"]>>().notNull(),
});

/** Each row is a time in which a service of a cluster had one state. `until` is null while that lasts. */
export const uptime = sqliteTable(
  "uptime",
  {
    id: integer().primaryKey(),
    namespace: text().notNull(),
    service: text().notNull(),
    cluster: text().notNull(),
    state: text({ enum: UPTIME_STATES }).notNull(),
    reason: text().notNull(),
    since: integer().notNull(),
    until: integer(),
  },
  (table) => [index("uptime_until").on(table.until, table.cluster)],
);
