/** A hub's administrative changes. Unlike the other tables, they are never loaded into memory as a whole. */
import { and, count, desc, eq, gte, lt, lte, max, or, type SQL, sql } from "drizzle-orm";
import type { DrizzleSqliteDODatabase } from "drizzle-orm/durable-sqlite";
import * as audit from "../../hub-core/admin/audit/index.ts";
import type { ArchivedChange, StoredWrite } from "../../hub-core/base/machine/outbox.ts";
import { pageSize } from "../../hub-core/base/page-size.ts";
import type { AuditGap } from "../../hub-core/base/telemetry/audit-reach.ts";
import { isoTime } from "../../hub-core/base/time/iso-time.ts";
import type { DurationMs, HubId, Millis } from "../../hub-core/base/types.ts";
import { MAX_AUDITED } from "../../hub-core/base/wire/audit-records.ts";
import { auditChanges as changes, auditDays as days, auditGaps as gaps } from "./schema.ts";

export const MAX_ARCHIVED = 50_000;
/** An eviction reads the whole table, so it makes room for many changes at once. */
export const KEPT_WHEN_FULL = 45_000;
const DAY_MS: DurationMs = 24 * 3_600_000;
/** Upper bound of `until - at`. Only imported records cover several changes. */
const LONGEST_RECORD_MS: DurationMs = 600_000;
const ONLY_ROW = 1;

type AuditWrite = Extract<StoredWrite, { table: `audit-${string}` }>;

export class AuditArchive {
  readonly #db: DrizzleSqliteDODatabase;
  readonly #isNew: boolean;
  /** The number of days that this archive has seen pass, and when the last one began. */
  #today: { readonly day: number; readonly at: Millis };
  /** At least the number of rows. It is null until the first write, because the platform bills each counted row. */
  #size: number | null = null;

  constructor(db: DrizzleSqliteDODatabase, now: Millis) {
    this.#db = db;
    const stored = db.select({ day: days.day, at: days.at }).from(days).get();
    this.#isNew = stored === undefined;
    this.#today = stored ?? this.#beginDay(0, now);
  }

  /** Returns the highest record number in the archive, or null if the archive has just been created. */
  upTo(): number | null {
    const { highest } =
      this.#db
        .select({ highest: max(changes.number) })
        .from(changes)
        .get() ?? {};
    return highest ?? (this.#isNew ? null : 0);
  }

  apply(write: AuditWrite): void {
    if (write.table === "audit-change") this.#put(write.value);
    else if (write.table === "audit-gap") this.#noteGap("not_archived", "", write.before);
    else
      this.#db
        .delete(changes)
        .where(and(eq(changes.number, write.number), eq(changes.part, write.part)))
        .run();
  }

  /**
   * Deletes expired changes, once a day. The archive counts the days itself, and any jump of the clock counts as one
   * day at most. A wrong clock therefore cannot empty it (AUDIT-11).
   */
  expire(now: Millis, retentionMs: DurationMs): void {
    const { day, at } = this.#today;
    if (Math.abs(now - at) < DAY_MS) return;
    this.#today = this.#beginDay(now > at ? day + 1 : day, now);
    const expired = and(
      lt(changes.day, this.#today.day - Math.ceil(retentionMs / DAY_MS)),
      lt(changes.at, now - retentionMs),
      // Other hubs still list the records of the ring, and `upTo` must not fall.
      lte(changes.number, (this.upTo() ?? 0) - MAX_AUDITED),
    );
    const latest = Math.max(0, ...this.#remove(expired).values());
    if (latest === 0) return;
    this.#db.delete(gaps).where(lte(gaps.before, latest)).run();
    this.#noteGap("expired", "", latest + 1);
  }

  /** Replaces the administrative entries of this hub's ring in `page`, which is the core's answer to the same filter. */
  completed(page: audit.AuditPage, hubId: HubId, filter: audit.AuditFilter): audit.AuditPage {
    if ((filter.hub ?? hubId) !== hubId) return page;
    const own = filter.administrative === false ? { entries: [], next_cursor: null } : this.#read(hubId, filter);
    const part = { ...own, hubId, gaps: this.#gapsFor(hubId, filter) };
    return audit.withPart(page, part, filter.limit, (entry) => entry.administrative);
  }

  #read(hubId: HubId, filter: audit.AuditFilter): Omit<audit.AuditPart, "gaps"> {
    const { subject, action, target, since, cursor, limit } = filter;
    const rows = this.#db
      .select()
      .from(changes)
      .where(
        and(
          subject === undefined ? undefined : eq(changes.subject, subject),
          target === undefined ? undefined : eq(changes.target, target),
          action === undefined
            ? undefined
            : or(eq(changes.action, action), sql`instr(${changes.action}, ${`${action}.`}) = 1`),
          since === undefined ? undefined : and(gte(changes.until, since), gte(changes.at, since - LONGEST_RECORD_MS)),
          cursor === undefined ? undefined : after(audit.placeIn(cursor) as audit.Place, hubId),
        ),
      )
      .orderBy(desc(changes.at), desc(changes.number), desc(changes.part))
      .limit(pageSize(limit) + 1)
      .all();
    const entries = rows.map((row) => audit.entryOf(hubId, row, row.part));
    return audit.pageOf(entries, limit);
  }

  #gapsFor(hubId: HubId, { action: wanted, since = 0 }: audit.AuditFilter): AuditGap[] {
    return this.#db
      .select()
      .from(gaps)
      .all()
      .filter(({ action, before }) => before > since && (!action || !wanted || audit.isActionOf(wanted, action)))
      .map(({ reason, action, before }) => ({
        hub_id: hubId,
        reason,
        before: isoTime(before),
        action: action || null,
      }));
  }

  #put(change: ArchivedChange): void {
    const row = { ...change, day: this.#today.day };
    this.#db
      .insert(changes)
      .values(row)
      .onConflictDoUpdate({ target: [changes.number, changes.part], set: row })
      .run();
    this.#size = this.#size === null ? this.#count() : this.#size + 1;
    if (this.#size > MAX_ARCHIVED) this.#evict();
  }

  /**
   * Shortens the largest categories, and within them the longest histories of single callers, oldest change first. A
   * flood of changes therefore evicts only itself (AUDIT-10).
   */
  #evict(): void {
    const size = this.#count();
    this.#size = Math.min(size, KEPT_WHEN_FULL);
    if (size <= KEPT_WHEN_FULL) return;
    const surplus = sql`(number, part) IN (
      SELECT number, part FROM (
        SELECT number, part, row_number() OVER (PARTITION BY category ORDER BY of_caller, number DESC, part DESC) AS of_category
        FROM (
          SELECT number, part, category, row_number() OVER (PARTITION BY category, subject ORDER BY number DESC, part DESC) AS of_caller
          FROM ${changes}
        )
      )
      ORDER BY of_category DESC, number LIMIT ${size - this.#size}
    )`;
    for (const [action, latest] of this.#remove(surplus)) this.#noteGap("full", action, latest + 1);
  }

  /** Returns the time of the latest deleted change of each action. */
  #remove(which: SQL | undefined): Map<string, Millis> {
    const removed = this.#db
      .delete(changes)
      .where(which)
      .returning({ action: changes.action, until: changes.until })
      .all();
    const latest = new Map<string, Millis>();
    for (const { action, until } of removed) latest.set(action, Math.max(until, latest.get(action) ?? 0));
    return latest;
  }

  #noteGap(reason: (typeof gaps.$inferInsert)["reason"], action: string, before: Millis): void {
    this.#db
      .insert(gaps)
      .values({ reason, action, before })
      .onConflictDoUpdate({ target: [gaps.reason, gaps.action], set: { before: sql`max(${gaps.before}, ${before})` } })
      .run();
  }

  #count(): number {
    return this.#db.select({ rows: count() }).from(changes).get()?.rows ?? 0;
  }

  #beginDay(day: number, at: Millis): { readonly day: number; readonly at: Millis } {
    this.#db
      .insert(days)
      .values({ id: ONLY_ROW, day, at })
      .onConflictDoUpdate({ target: days.id, set: { day, at } })
      .run();
    return { day, at };
  }
}

/** Selects the rows that are listed after the cursor. The hub id breaks the last tie. */
function after({ at, number, part, hubId: cursorHub }: audit.Place, hubId: HubId): SQL {
  const comparison = sql.raw(hubId > cursorHub ? "<=" : "<");
  return sql`(${changes.at}, ${changes.number}, ${changes.part}) ${comparison} (${at}, ${number}, ${part})`;
}
