/** The dependencies that the hub provides to `EventualState`. */
import type { HubConfig } from "../../../base/config/hub-config.ts";
import type { CatalogView } from "../../../base/machine/catalog-view.ts";
import type { Context } from "../../../base/machine/outbox.ts";
import type { Confirmer, PastDeletions } from "../../../base/machine/tombstones.ts";
import type { Refusal } from "../../../base/problem.ts";
import type { Metrics } from "../../../base/telemetry/metrics.ts";
import type { HubId, Millis } from "../../../base/types.ts";
import type { RecordBody } from "../../../base/wire/catalog.ts";
import type { Priority } from "../../../base/wire/record-kind.ts";

export interface EventualOptions {
  readonly self: HubId;
  /** The replica id, which changes when the hub loses its storage. */
  readonly replica: number;
  readonly config: HubConfig;
  readonly metrics: Metrics;
  readonly catalog: CatalogView & { readonly changes: { readonly presence: number } };
  readonly confirmer: Confirmer;
  readonly pastDeletions: PastDeletions;
  /** Returns 507 if these records, by their keys, exceed the space for eventual keys. */
  refusal(records: ReadonlyMap<string, RecordBody>, purpose: "write" | "restore"): Refusal | null;
  /** Publishes a record in this hub's origin log. */
  publish(key: string, body: RecordBody, priority: Priority, expiresAt: Millis | null, ctx: Context): void;
}
