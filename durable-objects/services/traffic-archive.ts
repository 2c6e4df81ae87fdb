/** The stored traffic and uptime of a hub. The core only writes to them, and queries read them from the database. */
import { and, count, desc, eq, gt, gte, isNotNull, isNull, lt, lte, max, min, or, type SQL, sql } from "drizzle-orm";
import type { DrizzleSqliteDODatabase } from "drizzle-orm/durable-sqlite";
import type { StoredWrite } from "../../hub-core/base/machine/outbox.ts";
import { answered, type Reply, refused } from "../../hub-core/base/problem.ts";
import type { HubId, Millis } from "../../hub-core/base/types.ts";
import { addFigures, KEPT_MS, STEP_MS, STEPS, type Step, startOf } from "../../hub-core/services/traffic/figures.ts";
import {
  MAX_ROWS_READ,
  partOf,
  type TrafficPart,
  type TrafficQuery,
  type Unstored,
} from "../../hub-core/services/traffic/parts.ts";
import type { Series, Span, StoredJournal, TrafficRow } from "../../hub-core/services/traffic/rows.ts";
import { type Rows, rowIn } from "../../hub-core/services/traffic/table.ts";
import type { AddedTables } from "../storage/index.ts";
import { trafficJournal as journal, recentRequests, traffic, uptime } from "./schema.ts";

/** In a larger database, each new period replaces the oldest ones whatever their age. */
const ROOMY_UP_TO_BYTES = 2 * 1_024 ** 3;
export const MAX_SPANS = 100_000;
/**
 * Each new period or span deletes at most this many old ones. A wrong clock therefore cannot empty the archive, and
 * an idle hub deletes nothing (TRAFFIC-6).
 */
const DELETED_PER_NEW = 2;
const ONLY_ROW = 1;

type TrafficWrite = Extract<StoredWrite, { table: "traffic" | "traffic-journal" | "uptime" }>;

export class TrafficArchive implements AddedTables {
  readonly #db: DrizzleSqliteDODatabase;
  readonly #databaseBytes: () => number;
  readonly #putSpan: (span: Span) => void;

  constructor(db: DrizzleSqliteDODatabase, databaseBytes: () => number) {
    this.#db = db;
    this.#databaseBytes = databaseBytes;
    this.#putSpan = spanWriter(db);
  }

  /** Also ends the spans of the previous run at its last sign of life, because the hub has not watched since. */
  load(aliveAt: Millis): { readonly trafficJournal: StoredJournal | null } {
    const saved = this.#db.select({ at: journal.at, rows: journal.rows }).from(journal).get() ?? null;
    const newest = this.#db.select({ since: uptime.since }).from(uptime).orderBy(desc(uptime.id)).limit(1).get();
    const until = Math.max(aliveAt, saved?.at ?? 0, newest?.since ?? 0);
    this.#db.update(uptime).set({ until }).where(isNull(uptime.until)).run();
    const requests = this.#db.select().from(recentRequests).get()?.requests ?? null;
    return { trafficJournal: saved && { ...saved, requests } };
  }

  apply(write: TrafficWrite): void {
    if (write.table === "traffic") for (const step of STEPS) this.#add(step, write.rows, write.now);
    else if (write.table === "uptime") this.#putSpan(write.span);
    else this.#save(write.value);
  }

  #save({ requests, ...set }: StoredJournal): void {
    this.#db
      .insert(journal)
      .values({ id: ONLY_ROW, ...set })
      .onConflictDoUpdate({ target: journal.id, set })
      .run();
    if (!requests) return;
    this.#db
      .insert(recentRequests)
      .values({ id: ONLY_ROW, requests })
      .onConflictDoUpdate({ target: recentRequests.id, set: { requests } })
      .run();
  }

  /** Completes the core's answer to a query with what is stored. */
  read(hub: HubId, { query, hosts, rows, departed, uncounted }: Unstored, now: Millis): Reply<TrafficPart> {
    const { since, until, step } = query;
    const selected = and(
      eq(traffic.step, step),
      gte(traffic.at, since),
      lt(traffic.at, until),
      offersOf(query, traffic),
      hosts === null ? undefined : sql`${traffic.site} IN (SELECT value FROM json_each(${JSON.stringify(hosts)}))`,
    );
    // This finds out whether there are too many rows without parsing any.
    if (this.#db.select({ at: traffic.at }).from(traffic).where(selected).limit(1).offset(MAX_ROWS_READ).get()) {
      const detail = `Hub ${hub} has more than ${MAX_ROWS_READ} rows for this query. Ask for one service, a shorter time or a longer step.`;
      return refused(422, "too_many_rows", detail, { limits: { max_rows: MAX_ROWS_READ } });
    }
    const stored = this.#db.select().from(traffic).where(selected).all().map(rowOf);
    const spans = this.#db
      .select()
      .from(uptime)
      .where(and(or(isNull(uptime.until), gt(uptime.until, since)), lt(uptime.since, until), offersOf(query, uptime)))
      .orderBy(desc(uptime.since), desc(uptime.id))
      .limit(query.clusters === "failing" ? 0 : MAX_ROWS_READ)
      .all();
    return answered(partOf(hub, { query, rows: [...stored, ...rows], departed, uncounted }, spans, now));
  }

  #add(step: Step, rows: readonly TrafficRow[], now: Millis): void {
    for (const [at, added] of Map.groupBy(rows, (row) => startOf(step, row.at))) {
      const period = new Period(this.#db, step, at);
      for (const row of added) {
        const own = rowIn(period, at, row);
        if (own) period.save({ ...own, ...addFigures(own, row) });
      }
      if (period.isNew) this.#expire(step, now);
    }
  }

  #expire(step: Step, now: Millis): void {
    const keptMs = this.#databaseBytes() > ROOMY_UP_TO_BYTES ? STEP_MS[step] : KEPT_MS[step];
    const oldest = this.#db
      .select({ at: min(traffic.at) })
      .from(traffic)
      .where(eq(traffic.step, step));
    const expired = and(eq(traffic.step, step), eq(traffic.at, oldest), lt(traffic.at, startOf(step, now - keptMs)));
    for (let round = 0; round < DELETED_PER_NEW; round++) this.#db.delete(traffic).where(expired).run();
  }
}

/** A lost region changes all its spans at once, and building their queries would take longer than running them. */
function spanWriter(db: DrizzleSqliteDODatabase): (span: Span) => void {
  const { placeholder } = sql;
  const cluster = placeholder("cluster");
  const service = placeholder("service");
  const end = db
    .update(uptime)
    .set({ until: sql`${placeholder("until")}` })
    .where(and(isNull(uptime.until), eq(uptime.cluster, cluster), eq(uptime.service, service)))
    .prepare();
  const begin = db
    .insert(uptime)
    .values({
      namespace: placeholder("namespace"),
      service,
      cluster,
      state: placeholder("state"),
      reason: placeholder("reason"),
      since: placeholder("since"),
    })
    .prepare();
  const newest = db.select({ id: max(uptime.id) }).from(uptime);
  const oldest = db
    .select({ id: uptime.id })
    .from(uptime)
    .where(isNotNull(uptime.until))
    .orderBy(uptime.until)
    .limit(DELETED_PER_NEW);
  const expired = or(lt(uptime.until, placeholder("before")), lte(uptime.id, sql`${newest} - ${MAX_SPANS}`));
  const expire = db
    .delete(uptime)
    .where(and(sql`${uptime.id} IN ${oldest}`, expired))
    .prepare();
  return (span) => {
    if (span.until !== null) return void end.run({ ...span });
    begin.run({ ...span });
    expire.run({ before: span.since - KEPT_MS.day });
  };
}

/** The stored rows of one minute, hour or day. */
class Period implements Rows {
  readonly #db: DrizzleSqliteDODatabase;
  readonly #step: Step;
  readonly #at: Millis;
  /** It is counted only when a row is missing, because the platform bills each counted row. */
  #size: number | null = null;
  isNew = false;

  constructor(db: DrizzleSqliteDODatabase, step: Step, at: Millis) {
    this.#db = db;
    this.#step = step;
    this.#at = at;
  }

  get size(): number {
    this.#size ??= this.#db.select({ rows: count() }).from(traffic).where(this.#own()).get()?.rows ?? 0;
    return this.#size;
  }

  find(_at: Millis, series: Series): TrafficRow | undefined {
    const same = and(this.#own(), offersOf(series, traffic), eq(traffic.site, series.site));
    const stored = this.#db.select().from(traffic).where(same).get();
    return stored && rowOf(stored);
  }

  /** `save` follows, and writes the row. */
  insert(): void {
    this.isNew ||= this.size === 0;
    this.#size = this.size + 1;
  }

  save({ at, namespace, service, site, cluster, ...figures }: TrafficRow): void {
    const key = [traffic.step, traffic.at, traffic.namespace, traffic.service, traffic.site, traffic.cluster];
    this.#db
      .insert(traffic)
      .values({ step: this.#step, at, namespace, service, site, cluster, figures })
      .onConflictDoUpdate({ target: key, set: { figures: sql`excluded.figures` } })
      .run();
  }

  #own(): SQL | undefined {
    return and(eq(traffic.step, this.#step), eq(traffic.at, this.#at));
  }
}

function rowOf({ step: _, figures, ...key }: typeof traffic.$inferSelect): TrafficRow {
  return { ...key, ...figures };
}

/** The same condition as `isOfferOf`. */
function offersOf(
  { namespace, service, cluster, within }: Pick<TrafficQuery, "namespace" | "service" | "cluster" | "within">,
  table: typeof traffic | typeof uptime,
): SQL | undefined {
  return and(
    namespace === undefined ? undefined : eq(table.namespace, namespace),
    service === undefined ? undefined : eq(table.service, service),
    cluster === undefined ? undefined : eq(table.cluster, cluster),
    within
      ? sql`EXISTS (SELECT 1 FROM json_each(${JSON.stringify(within)}) WHERE value = ${table.namespace}
          OR (substr(value, -1) = '*' AND instr(${table.namespace}, substr(value, 1, length(value) - 1)) = 1))`
      : undefined,
  );
}
