/** Warns about namespaces whose failures would reach nobody, because a receiver serves only its own namespace. */
import type { NotificationList } from "../../../../hub-core/services/notifications/answers.ts";
import { callOk, type Target } from "../../../base/api.ts";
import { progress } from "../../output.ts";

/** Returns null if the edge does not answer, because advice must not fail the command that gives it. */
export function receiversAt(target: Target): Promise<NotificationList | null> {
  return callOk(target, ({ api }) => api.notifications.$get({ query: {} })).catch(() => null);
}

/** `provided` has just got receivers, which the answering hub may not know yet. */
export function warnOfMissingReceivers(listed: NotificationList | null, provided?: string): void {
  const missed = (listed?.namespaces_without_receivers ?? []).filter((namespace) => namespace !== provided);
  const [first, ...others] = missed;
  if (first === undefined) return;
  const subject = others.length === 0 ? `the namespace ${first} has` : `the namespaces ${missed.join(", ")} have`;
  const remedy = `${others.length === 0 ? "Apply a file" : "For each, apply a file such as one"} with "namespace: ${first}" and notifications`;
  progress(`warning: ${subject} clusters but no receiver, so nobody gets an alert when they fail. ${remedy}`);
}
