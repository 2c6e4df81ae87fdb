/** The record of one notification for one receiver. It names the receiver, but contains neither its URL nor its secret. */
import { type Decoded, nullable, oneOf, struct, text, uint } from "../../base/wire/codec.ts";
import { type RecordOf, recordKind } from "../../base/wire/record-kind.ts";
import { USUAL_RULES } from "../record-rules.ts";

/** Number of notification records in one hub's log. */
export const MAX_NOTIFICATIONS = 256;
export const SENTENCE_BYTES = 400;
export const LABEL_BYTES = 256;
const KEPT_FOR_MS = 7 * 86_400_000;

export const PHASES = ["opened", "worsened", "ended", "notice", "test"] as const;
export const DELIVERY_STATES = ["pending", "delivered", "failed", "skipped"] as const;

const name = text(128);

const notification = struct({
  /** The same in every hub's copy and in every attempt. */
  id: name,
  eventId: text(LABEL_BYTES),
  namespace: name,
  receiver: name,
  /** The stamp of the declaration that named the receiver. */
  stamp: uint,
  phase: oneOf(PHASES),
  subject: text(LABEL_BYTES),
  severity: oneOf(["critical", "warning"]),
  summary: text(SENTENCE_BYTES),
  impact: text(SENTENCE_BYTES),
  path: text(LABEL_BYTES),
  at: uint,
  /** For an end that is held back, the number of later incidents that it stands for. Otherwise null. */
  flaps: nullable(uint),
  state: oneOf(DELIVERY_STATES),
  /** Rises with every change. */
  revision: uint,
  updatedAt: uint,
  /** The pause before the next attempt. Each hub counts it from the arrival of this revision, on its own clock. */
  waitMs: uint,
  attempts: uint,
  /** The attempts that got no response. Each one passes the turn to another region. */
  unanswered: uint,
  /** The result of the last attempt, or the reason why there is none. */
  detail: text(LABEL_BYTES),
});

export type Notification = Decoded<typeof notification>;

/** A hub reuses the slots of its log, which bounds its records without withdrawals. */
export const notificationRecord = recordKind({
  ...USUAL_RULES,
  name: "notification",
  tag: 20,
  since: 17,
  key: { prefix: "notification/", slots: MAX_NOTIFICATIONS },
  lifetime: "withdrawable",
  // All copies expire together, so that no pending one outlives the record of its delivery.
  expiry: { timeOf: ({ notification }) => notification.at + KEPT_FOR_MS },
  priority: "urgent",
  // It may still be undelivered, or prevent a second delivery. It expires anyway.
  isVoidIfLost: false,
  fields: { slot: uint, notification },
});

export const NOTIFICATION_RECORDS = [notificationRecord] as const;
export type NotificationRecord = RecordOf<(typeof NOTIFICATION_RECORDS)[number]>;
