/** Turns an event into the notification for one receiver, and holds back the end of a subject that flaps. */

import { cutToBytes } from "../../base/input/cut-to-bytes.ts";
import type { Announcement } from "../../base/machine/announcement.ts";
import { hash32 } from "../../base/random.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import type { Receiver } from "../declaration/declaration.ts";
import { holdsBack, startsOf } from "./queue.ts";
import { LABEL_BYTES, type Notification, SENTENCE_BYTES } from "./records.ts";

type Addressee = Pick<Notification, "namespace" | "receiver" | "stamp">;

/** A subject flaps from this number of openings within `FLAPPING_WITHIN_MS`. */
const FLAPPING_FROM = 3;
const FLAPPING_WITHIN_MS: DurationMs = 1_800_000;
export const HELD_FOR_MS: DurationMs = 600_000;
const FLAPPING = "the subject is flapping";

/** Returns the new notification, after the earlier ones that it changes. `earlier` are those of the same receiver. */
export function announced(
  event: Announcement,
  to: Addressee,
  earlier: readonly Notification[],
  now: Millis,
): Notification[] {
  const fresh = notificationOf(event, to, now);
  if (earlier.some(({ id }) => id === fresh.id)) return [];
  const starts = startsOf(fresh, earlier);
  if (fresh.phase !== "ended" || starts.length === 0) return [fresh];
  const severity = starts.some((start) => start.severity === "critical") ? "critical" : "warning";
  const end = { ...fresh, severity } as const;
  const held = earlier.find((each) => starts.every((start) => start.state === "pending" && holdsBack(each, start)));
  if (held) {
    const { summary, impact } = end;
    const skipped = [...starts, end].map((each) => ({ ...each, state: "skipped", detail: FLAPPING }) as const);
    return [{ ...held, summary, impact, at: now, flaps: (held.flaps ?? 0) + 1 }, ...skipped];
  }
  const openings = earlier.filter(
    ({ subject, phase, at }) =>
      subject === end.subject && phase === "opened" && Math.abs(now - at) < FLAPPING_WITHIN_MS,
  );
  return [openings.length < FLAPPING_FROM ? end : { ...end, flaps: 0, waitMs: HELD_FOR_MS, detail: FLAPPING }];
}

/** PagerDuty calls nobody for a second event of an open alert. An incident that worsens therefore gets a second alert. */
export function eventsFor({ type }: Receiver, event: Announcement, earlier: readonly Notification[]): Announcement[] {
  if (type !== "pagerduty") return [event];
  const second = { ...event, id: `${event.id}/critical`, subject: `${event.subject}/critical` };
  if (event.phase === "worsened") return [{ ...second, phase: "opened" }];
  const isKnown = ({ id }: Announcement): boolean =>
    earlier.some(({ eventId, phase }) => eventId === id && phase === "opened");
  // The records of a long incident have expired. PagerDuty ignores the end of an alert that it does not have.
  const mayHaveSecond = isKnown(second) || (!isKnown(event) && event.severity === "critical");
  return event.phase === "ended" && mayHaveSecond ? [event, second] : [event];
}

function notificationOf(event: Announcement, to: Addressee, now: Millis): Notification {
  const { phase, severity } = event;
  const identity = [to.namespace, to.receiver, phase, event.id, ...(event.round ? [event.round] : [])].join(" ");
  return {
    id: `msg_${[1, 2, 3].map((salt) => hash32(identity, salt).toString(16).padStart(8, "0")).join("")}`,
    eventId: cutToBytes(event.id, LABEL_BYTES),
    ...to,
    phase,
    subject: cutToBytes(event.subject, LABEL_BYTES),
    severity,
    summary: sentence(event.summary),
    impact: sentence(event.impact),
    path: cutToBytes(event.path, LABEL_BYTES),
    at: now,
    flaps: null,
    state: "pending",
    revision: 0,
    updatedAt: now,
    waitMs: 0,
    attempts: 0,
    unanswered: 0,
    detail: "",
  };
}

/** A line break would let a check's answer pose as a message of its own. */
function sentence(text: string): string {
  return cutToBytes(text.replace(/[\s\p{Cc}\p{Cf}\p{Cs}]+/gu, " ").trim(), SENTENCE_BYTES);
}
