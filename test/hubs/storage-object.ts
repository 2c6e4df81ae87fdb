/** A Durable Object that is nothing but a hub's storage, for tests to write to and read from. */
import { DurableObject } from "cloudflare:workers";
import { TrafficArchive } from "../../durable-objects/services/traffic-archive.ts";
import { Store } from "../../durable-objects/storage/index.ts";
import { migrations } from "../../durable-objects/storage/migrations.ts";
import { migrate } from "../../durable-objects/storage/migrator.ts";
import type { AuditFilter, AuditPage } from "../../hub-core/admin/audit/index.ts";
import type { StoredWrite } from "../../hub-core/base/machine/outbox.ts";
import { RECORD_KINDS } from "../../hub-core/features.ts";
import type { StoredState } from "../../hub-core/hub/contract.ts";
import type { TrafficQuery } from "../../hub-core/services/traffic/parts.ts";

export class StorageObject extends DurableObject {
  #opened: Store<TrafficArchive> | null = null;

  load(): StoredState {
    return this.#store().load(RECORD_KINDS);
  }

  /** The snapshot of the group `global` as text, and the indexes of the entries after it. */
  loadSnapshot(): { readonly text: string; readonly indexes: number[] | undefined } {
    const log = this.#store().load(RECORD_KINDS).logs.get("global");
    return {
      text: new TextDecoder().decode(log?.snapshot ?? undefined),
      indexes: log?.entries.map(({ index }) => index),
    };
  }

  /** Writes a view into the bytes of `text`. Miniflare's RPC takes seconds for a megabyte of bytes, but passes text at once. */
  writeSnapshot(upTo: number, text: string, from: number, to: number): string | null {
    const bytes = new Uint8Array(new TextEncoder().encode(text)).subarray(from, to);
    return this.write([{ table: "raft-snapshot", group: "global", upTo, bytes }]);
  }

  /** Returns the error message, or null on success. */
  write(writes: readonly StoredWrite[]): string | null {
    try {
      this.#store().write(writes);
      return null;
    } catch (error) {
      return String(error);
    }
  }

  /** Returns how many rows the platform bills for `writes`. */
  billedFor(writes: readonly StoredWrite[]): number {
    let rows = 0;
    this.#store().rowsWritten.onWrite((more) => {
      rows += more;
    });
    const before = rows;
    this.#store().write(writes);
    return rows - before;
  }

  /** Lists the audit archive alone. */
  audit(filter: AuditFilter): AuditPage {
    const empty = { entries: [], next_cursor: null, gaps: [], archives: [], ordinary_since: null };
    return this.#store().archive.completed(empty, "hub", filter);
  }

  /** Simulates an alarm at each of the times. */
  expire(times: readonly number[], retentionMs: number): void {
    for (const now of times) this.#store().archive.expire(now, retentionMs);
  }

  /** Reads the stored traffic alone, as JSON, because Miniflare's RPC is slow for many small objects. */
  traffic(query: TrafficQuery, hosts: readonly string[] | null, now: number): string {
    return JSON.stringify(this.#store().added.read("hub", { query, hosts, rows: [], departed: [] }, now));
  }

  /** Runs SQL directly, without opening or migrating the store. */
  sql(statement: string): Record<string, unknown>[] {
    return this.ctx.storage.sql.exec(statement).toArray();
  }

  /** Simulates a restart. */
  reopen(): void {
    this.#opened = null;
  }

  /** Migrates like an older build whose last migration is `last`. Returns the applied tags, or the error. */
  migrateUpTo(last: string): string[] | string {
    const known = migrations.filter(({ tag }) => tag <= last);
    try {
      return migrate(this.ctx.storage, known, Date.now());
    } catch (error) {
      return String(error);
    }
  }

  #store(): Store<TrafficArchive> {
    this.#opened ??= new Store(this.ctx.storage, Date.now(), (db, bytes) => new TrafficArchive(db, bytes));
    return this.#opened;
  }
}

export default { fetch: () => new Response(null, { status: 404 }) };
