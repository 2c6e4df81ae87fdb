/** The request to a promotion webhook, and the notifications about a change. */

import type { Announcement } from "../../base/machine/announcement.ts";
import { hash32 } from "../../base/random.ts";
import { isoTime } from "../../base/time/iso-time.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { PROMOTION_TIMEOUT_MS, type Promotion } from "../declaration/declaration.ts";
import { type Post, type PostOutcome, UNANSWERED } from "../notifications/index.ts";
import type { ActiveService } from "./answers.ts";
import type { ActiveDecision, Changing } from "./decision.ts";
import { type ServiceName, serviceKey } from "./lease.ts";
import { readmissionText } from "./text.ts";

/** A new leader announces a change again in case the old one did not, but only while the first copy is remembered. */
const ANNOUNCED_WITHIN_MS: DurationMs = 600_000;

/** A new leader repeats an attempt with the same id. */
export function promotionPost(name: ServiceName, { previous, change }: Changing, hook: Promotion, now: Millis): Post {
  const { to: cluster_id, epoch, attempt } = change;
  const data = { namespace: name.namespace, service: name.service, cluster_id, previous, epoch, attempt };
  const service = [1, 2].map((salt) => hash32(serviceKey(name), salt).toString(36)).join("");
  return {
    id: `promote_${service}_${epoch}_${attempt}`,
    url: hook.url ?? "",
    body: JSON.stringify({ type: "service.promote", timestamp: isoTime(now), data }),
    signingSecret: hook.secret ?? null,
    timeoutMs: hook.timeout_ms ?? PROMOTION_TIMEOUT_MS,
  };
}

/** Returns null for success. The body is not shown, because error pages often repeat the secret URL. */
export function errorOf(outcome: PostOutcome): string | null {
  if (outcome.kind !== "answered") return UNANSWERED[outcome.kind];
  return outcome.status >= 200 && outcome.status < 300 ? null : `the webhook answered with status ${outcome.status}`;
}

/** Ends the alert about a failed promotion, once its service was removed, renamed or has no active cluster any more. */
export function abandonmentOf(
  { namespace, service }: ServiceName,
  { change, stuck_in }: ActiveDecision,
): Announcement[] {
  if (!change || stuck_in === null) return [];
  const about = { namespace, id: `promotion/${stuck_in}/${service}`, subject: `service/${service}/active` };
  const summary = `The promotion of ${change.to} is no longer retried.`;
  const impact = `The sites file no longer has a single_active service named ${service}.`;
  return [{ ...about, phase: "ended", severity: "critical", summary, impact, path: "/console/" }];
}

export function announcementsOf(shown: ActiveService, decision: ActiveDecision, now: Millis): Announcement[] {
  const { namespace, service } = shown;
  const { cluster_id, previous, epoch, since, reason, change, stuck_in } = decision;
  const about = { namespace, subject: `service/${service}/active`, path: "/console/" };
  const stuck = { ...about, id: `promotion/${stuck_in}/${service}`, severity: "critical" } as const;
  if (change?.phase === "retrying" && change.attempt === 1) {
    const summary = `The promotion of ${change.to} for ${service} failed: ${change.error}.`;
    const impact = `${service} gets no requests until a retry succeeds, or until you run mpreg services promote.`;
    return [{ ...stuck, phase: "opened", summary, impact }];
  }
  if (change || since === null || now - Date.parse(since) > ANNOUNCED_WITHIN_MS) return [];
  const summary = `${cluster_id} is now the active cluster of ${service}, because ${reason}.`;
  const moved = `All requests go to ${cluster_id} with the epoch ${epoch}, and they do not return by themselves.`;
  const impact = [moved, ...readmissionText(shown)].join(" ");
  if (stuck_in !== null) return [{ ...stuck, phase: "ended", summary, impact }];
  if (previous === null) return [];
  return [{ ...about, id: `active/${epoch}/${service}`, phase: "notice", severity: "warning", summary, impact }];
}
