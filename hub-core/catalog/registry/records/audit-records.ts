/** Reads all hubs' audit records from the store and writes this hub's. `admin/audit` interprets them. */
import type { Context, Outbox } from "../../../base/machine/outbox.ts";
import type { HubId } from "../../../base/types.ts";
import { type AuditRecord, MAX_AUDITED } from "../../../base/wire/audit-records.ts";
import { recordKeys } from "../../../base/wire/catalog.ts";
import { MAX_AUDIT_BYTES } from "../limits.ts";
import type { OwnLog } from "./own-log.ts";
import type { RecordStore } from "./record-store.ts";

const LARGEST_RECORD_BYTES = 2_048;

export class AuditRecords {
  readonly #store: RecordStore;
  readonly #log: OwnLog;

  constructor(store: RecordStore, log: OwnLog) {
    this.#store = store;
    this.#log = log;
  }

  hubs(): Iterable<HubId> {
    return this.#store.hubs();
  }

  /** True if the store may have skipped records of other hubs, because their quota is used up. */
  get isFull(): boolean {
    return this.#store.auditQuota.bytes + LARGEST_RECORD_BYTES > MAX_AUDIT_BYTES;
  }

  /** Yields a hub's audit records in ring buffer order. */
  *of(hubId: HubId): Iterable<AuditRecord> {
    for (let place = 0; place < MAX_AUDITED; place++) {
      const body = this.#store.newest(hubId, recordKeys.audit(place))?.body;
      if (body?.kind === "audit") yield body;
    }
  }

  /** Stores the record without publishing it. */
  keep(record: AuditRecord, out: Outbox): void {
    this.#log.keep(recordKeys.audit(record.number), { kind: "audit", ...record }, out);
  }

  /** Discards a stored but unpublished record, because its action did not take place. */
  discard(number: number, out: Outbox): void {
    this.#log.keep(recordKeys.audit(number), null, out);
  }

  publish(record: AuditRecord, ctx: Context): void {
    const body = { kind: "audit", ...record } as const;
    const key = recordKeys.audit(record.number);
    this.#log.publish({ key, body, priority: "normal", expiresAt: null, durable: true }, ctx);
  }
}
