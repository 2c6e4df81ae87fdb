/** Collects all hubs' notification records from the store and writes this hub's. `notifications/` interprets them. */
import type { Context } from "../../../base/machine/outbox.ts";
import type { DurationMs, HubId } from "../../../base/types.ts";
import { type RecordBody, recordKeys } from "../../../base/wire/catalog.ts";
import type { Notification } from "../../../base/wire/notification-records.ts";
import type { OwnLog } from "./own-log.ts";

interface Held {
  readonly origin: HubId;
  readonly slot: number;
  readonly notification: Notification;
}

const KEPT_FOR_MS: DurationMs = 7 * 86_400_000;

export class NotificationRecords {
  readonly #log: OwnLog;
  readonly #held = new Map<string, Held>();
  #version = 0;

  constructor(log: OwnLog) {
    this.#log = log;
  }

  get version(): number {
    return this.#version;
  }

  all(): Iterable<Held> {
    return this.#held.values();
  }

  changed(origin: HubId, key: string, body: RecordBody | null): void {
    this.#version += 1;
    if (body?.kind !== "notification") return void this.#held.delete(`${origin} ${key}`);
    const { slot, notification } = body;
    this.#held.set(`${origin} ${key}`, { origin, slot, notification });
  }

  /** All copies expire together, so that no pending one outlives the record of its delivery. */
  publish(slot: number, notification: Notification, ctx: Context): void {
    const body = { kind: "notification", slot, notification } as const;
    const expiresAt = notification.at + KEPT_FOR_MS;
    this.#log.publish({ key: recordKeys.notification(slot), body, priority: "urgent", expiresAt, durable: true }, ctx);
  }
}
