/**
 * A single row with the hub's saved metric counters. The table is created outside the migrations, because older builds
 * refuse to open a database with an unknown migration.
 */
import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core";
import type { Counts } from "../../hub-core/base/telemetry/metrics.ts";

export const CREATE_COUNTS =
  "CREATE TABLE IF NOT EXISTS counts (id integer PRIMARY KEY NOT NULL, at integer NOT NULL, counts text NOT NULL)";

export const counts = sqliteTable("counts", {
  id: integer().primaryKey(),
  at: integer().notNull(),
  counts: text({ mode: "json" }).$type<Counts>().notNull(),
});
