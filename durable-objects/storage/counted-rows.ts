/** Wraps the database to count written rows, including index rows, because the platform bills per row. */

/** The subset of the object's storage that drizzle and the migrator use. */
type Database = Pick<DurableObjectStorage, "transactionSync"> & {
  readonly sql: Pick<DurableObjectStorage["sql"], "exec">;
};

export class CountedRows {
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
