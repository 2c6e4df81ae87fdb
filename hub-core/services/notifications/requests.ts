import { isoTime } from "../../base/time/iso-time.ts";
import type { Receiver } from "../declaration/declaration.ts";
import type { NamespaceFilter } from "../namespace-filter.ts";
import type { Delivery, ListedReceiver, NotificationList, NotificationTest } from "./answers.ts";
import type { Notification } from "./records.ts";

export type NotificationRequest = ({ readonly kind: "notifications-list" } & NamespaceFilter) | TestRequest;

export interface TestRequest extends Pick<NamespaceFilter, "within"> {
  readonly kind: "notifications-test";
  readonly namespace: string;
  /** Default: all receivers of the namespace. */
  readonly name?: string | undefined;
  /** The same in every retry of a call. */
  readonly eventId: string;
}

export interface NotificationAnswers {
  "notifications-list": NotificationList;
  "notifications-test": NotificationTest;
}

export function deliveryOf(notification: Notification): Delivery {
  const { id, eventId, namespace, receiver, phase, summary, state, attempts, detail, at, updatedAt } = notification;
  const times = { at: isoTime(at), updated_at: isoTime(updatedAt) };
  return { id, event_id: eventId, namespace, receiver, phase, summary, state, attempts, detail, ...times };
}

/** A receiver is failing if its latest attempt failed. */
export function receiverOf(namespace: string, { name, type }: Receiver, all: readonly Notification[]): ListedReceiver {
  const latest = all
    .filter(({ attempts, state }) => attempts > 0 && state !== "skipped")
    .sort((a, b) => a.updatedAt - b.updatedAt)
    .at(-1);
  const state = latest ? (latest.state === "delivered" ? "ok" : "failing") : "unused";
  const waiting = all.filter((each) => each.state === "pending").length;
  return { namespace, name, type, state, waiting, last_error: state === "failing" ? (latest?.detail ?? null) : null };
}
