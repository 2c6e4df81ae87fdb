/** The hub's storage. Except for the archives, it is read completely at startup. It is written in one transaction per step. */
import { eq, gt, lte, sql } from "drizzle-orm";
import { type DrizzleSqliteDODatabase, drizzle } from "drizzle-orm/durable-sqlite";
import type { Added } from "../../hub-core/base/machine/feature-types.ts";
import type { StoredIdentity, StoredRecords, StoredWrite } from "../../hub-core/base/machine/outbox.ts";
import type { Millis } from "../../hub-core/base/types.ts";
import { isAuditKey } from "../../hub-core/base/wire/catalog.ts";
import type { RecordKind } from "../../hub-core/base/wire/record-kind.ts";
import type { StoredState } from "../../hub-core/hub/contract.ts";
import { migrateRecords, type RecordRow, rowOf } from "../../hub-core/migrations/record-rows.ts";
import { AuditArchive } from "./audit-archive.ts";
import { migrations } from "./migrations.ts";
import { migrate } from "./migrator.ts";
import { RaftLogs } from "./raft-logs.ts";
import { counts, identity, outcomes, peers, records, usedTokens } from "./schema.ts";

/** Primary key in single-row tables. */
const ONLY_ROW = 1;

/** The tables of a feature. Their writes are part of the step's transaction. */
export interface AddedTables {
  /** `aliveAt` is the previous run's last sign of life in the other tables. */
  load(aliveAt: Millis): Partial<StoredState>;
  apply(write: Added<"write">): void;
}

export type OpenTables<Tables> = (db: DrizzleSqliteDODatabase, databaseBytes: () => number) => Tables;

export class Store<Tables extends AddedTables = AddedTables> {
  readonly rowsWritten: CountedRows;
  readonly archive: AuditArchive;
  readonly added: Tables;
  readonly #storage: DurableObjectStorage;
  readonly #db: DrizzleSqliteDODatabase;
  readonly #logs: RaftLogs;
  /** Prepared once, because building the query takes longer than running it. */
  readonly #putRecord: { run(row: typeof records.$inferInsert): unknown };

  /** Migrates first, so a `Store` always has its tables. Throws `MigrationError`. */
  constructor(storage: DurableObjectStorage, now: number, openAdded: OpenTables<Tables>) {
    this.rowsWritten = new CountedRows(storage);
    const { database } = this.rowsWritten;
    migrate(database, migrations, now);
    this.#storage = storage;
    this.#db = drizzle(database as DurableObjectStorage);
    this.#logs = new RaftLogs(this.#db);
    this.archive = new AuditArchive(this.#db, now);
    this.added = openAdded(this.#db, () => storage.sql.databaseSize);
    this.#putRecord = this.#db
      .insert(records)
      .values({ key: sql.placeholder("key"), bytes: sql.placeholder("bytes"), newest: sql.placeholder("newest") })
      .onConflictDoUpdate({ target: records.key, set: { bytes: sql`excluded.bytes`, newest: sql`excluded.newest` } })
      .prepare();
  }

  /** `kinds` are the kinds of record of the hub's features. */
  load(kinds: readonly RecordKind[]): StoredState {
    const row = this.#db.select().from(identity).where(eq(identity.id, ONLY_ROW)).get();
    const saved = this.#db.select({ at: counts.at, counts: counts.counts }).from(counts).get() ?? null;
    return {
      identity: row ? withoutRowId(row) : null,
      records: this.#loadRecords(kinds),
      peers: this.#db
        .select()
        .from(peers)
        .all()
        .map((peer) => peer.identity),
      outcomes: new Map(
        this.#db
          .select()
          .from(outcomes)
          .all()
          .map(({ key, outcome }) => [key, outcome]),
      ),
      logs: this.#logs.load(),
      counts: saved,
      ...this.added.load(saved?.at ?? 0),
      archivedUpTo: this.archive.upTo(),
    };
  }

  #loadRecords(kinds: readonly RecordKind[]): StoredRecords {
    const { records, rewrites } = migrateRecords(this.#readRecordRows(), kinds);
    if (rewrites.length > 0)
      this.#storage.transactionSync(() => {
        for (const row of rewrites) this.#putRecord.run(row);
      });
    return records;
  }

  /** Drizzle would read all rows at once, so both forms of every old row would be in memory beside the converted one. */
  *#readRecordRows(): Generator<RecordRow> {
    type Row = { key: string; bytes: ArrayBuffer; newest: ArrayBuffer | null };
    for (const { key, bytes, newest } of this.#storage.sql.exec<Row>("SELECT key, bytes, newest FROM records"))
      yield { key, bytes: new Uint8Array(bytes), newest: newest && new Uint8Array(newest) };
  }

  /** Applies the writes atomically, except that a write's audit record may be stored without its log entry. */
  write(writes: readonly StoredWrite[]): void {
    // Most steps store one log entry, for which a savepoint would cost half as much again. A single statement is atomic
    // by itself, and an audit record without its entry only shows an attempt (AUDIT-2).
    const [entry, audit] = writes;
    if (entry?.table === "raft-entry" && writes.length <= 2 && (!audit || isAuditRecord(audit))) {
      if (audit) this.#apply(audit);
      return this.#apply(entry);
    }
    this.#storage.transactionSync(() => {
      for (const write of writes) this.#apply(write);
    });
  }

  /** Accepted peer tokens that are still within their lifetime. */
  usedTokens(now: number): Map<string, number> {
    const rows = this.#db.select().from(usedTokens).where(gt(usedTokens.expiresAt, now)).all();
    return new Map(rows.map(({ jti, expiresAt }) => [jti, expiresAt]));
  }

  rememberToken(jti: string, expiresAt: number, now: number): void {
    this.#storage.transactionSync(() => {
      this.#db.delete(usedTokens).where(lte(usedTokens.expiresAt, now)).run();
      this.#db.insert(usedTokens).values({ jti, expiresAt }).onConflictDoNothing().run();
    });
  }

  #apply(write: StoredWrite): void {
    switch (write.table) {
      case "identity": {
        this.#db
          .insert(identity)
          .values({ id: ONLY_ROW, ...write.value })
          .onConflictDoUpdate({ target: identity.id, set: write.value })
          .run();
        return;
      }
      case "counts": {
        this.#db
          .insert(counts)
          .values({ id: ONLY_ROW, ...write.value })
          .onConflictDoUpdate({ target: counts.id, set: write.value })
          .run();
        return;
      }
      case "record": {
        const { key, bytes } = write;
        if (bytes === null) this.#db.delete(records).where(eq(records.key, key)).run();
        else this.#putRecord.run(rowOf(key, bytes));
        return;
      }
      case "peer": {
        const { hubId, value } = write;
        if (value === null) this.#db.delete(peers).where(eq(peers.hubId, hubId)).run();
        else
          this.#db
            .insert(peers)
            .values({ hubId, identity: value })
            .onConflictDoUpdate({ target: peers.hubId, set: { identity: value } })
            .run();
        return;
      }
      case "outcome": {
        const { key, value } = write;
        if (value === null) this.#db.delete(outcomes).where(eq(outcomes.key, key)).run();
        else
          this.#db
            .insert(outcomes)
            .values({ key, outcome: value })
            .onConflictDoUpdate({ target: outcomes.key, set: { outcome: value } })
            .run();
        return;
      }
      case "raft-vote":
      case "raft-entry":
      case "raft-commit":
      case "raft-truncate":
      case "raft-snapshot":
        return this.#logs.apply(write);
      case "audit-change":
      case "audit-rejected":
      case "audit-gap":
        return this.archive.apply(write);
      default:
        return this.added.apply(write);
    }
  }
}

function isAuditRecord(write: StoredWrite): boolean {
  return write.table === "record" && write.bytes !== null && isAuditKey(write.key);
}

function withoutRowId({ id: _, ...value }: typeof identity.$inferSelect): StoredIdentity {
  return value;
}

/** The subset of the object's storage that drizzle and the migrator use. */
type Database = Pick<DurableObjectStorage, "transactionSync"> & {
  readonly sql: Pick<DurableObjectStorage["sql"], "exec">;
};

/** Wraps the database to count written rows, including index rows, because the platform bills per row. */
class CountedRows {
  readonly database: Database;
  #before = 0;
  #listener = (rows: number): void => {
    this.#before += rows;
  };

  constructor(storage: DurableObjectStorage) {
    this.database = {
      transactionSync: (closure) => storage.transactionSync(closure),
      sql: {
        exec: (query, ...bindings) => {
          const cursor = storage.sql.exec(query, ...bindings);
          // A write without a result set has already completed, so its count is final.
          if (cursor.rowsWritten > 0) this.#listener(cursor.rowsWritten);
          return cursor as never;
        },
      },
    };
  }

  /** Sets the listener and immediately reports the rows written so far. */
  onWrite(written: (rows: number) => void): void {
    written(this.#before);
    this.#listener = written;
  }
}
