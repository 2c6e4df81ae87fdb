/** The answers of the routes under /api/notifications. None of them contains a secret. */

import type { Receiver } from "../declaration/declaration.ts";
import type { Notification } from "./records.ts";

/** The state of one notification for one receiver. */
export interface Delivery
  extends Pick<Notification, "id" | "namespace" | "receiver" | "phase" | "summary" | "state" | "attempts" | "detail"> {
  readonly event_id: string;
  readonly at: string;
  readonly updated_at: string;
}

export interface ListedReceiver extends Pick<Receiver, "name" | "type"> {
  readonly namespace: string;
  readonly state: "ok" | "failing" | "unused";
  readonly waiting: number;
  readonly last_error: string | null;
}

export interface NotificationList {
  readonly receivers: readonly ListedReceiver[];
  /** The newest comes first. */
  readonly deliveries: readonly Delivery[];
  /** The namespaces that have clusters, but nobody to notify. */
  readonly namespaces_without_receivers: readonly string[];
}

export interface NotificationTest {
  readonly event_id: string;
  readonly deliveries: readonly Delivery[];
}
