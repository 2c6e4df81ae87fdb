import { answered } from "../../base/problem.ts";
import type { Feature } from "../../hub/feature.ts";
import { forCaller, inNamespace, LISTING, WRITE } from "../../hub/requests/rules.ts";
import { NOTIFICATION_METRICS } from "../telemetry.ts";
import type { Post } from "./formats.ts";
import { Notifications } from "./notifications.ts";
import { NOTIFICATION_RECORDS, type NotificationRecord } from "./records.ts";
import type { NotificationAnswers, NotificationRequest } from "./requests.ts";
import type { PostOutcome } from "./responses.ts";

declare module "../../base/machine/feature-types.ts" {
  interface FeatureTypes {
    notifications: {
      state: Notifications;
      record: NotificationRecord;
      request: NotificationRequest;
      answers: NotificationAnswers;
      /** Each one results in one `posted`. */
      effect: { readonly kind: "post"; readonly post: Post };
      event: { readonly kind: "posted"; readonly id: string; readonly outcome: PostOutcome };
    };
  }
}

export const notifications: Feature<"notifications", "declarations"> = {
  name: "notifications",
  needs: ["declarations"],
  records: NOTIFICATION_RECORDS,
  keptMetrics: NOTIFICATION_METRICS,
  open: (hub) => new Notifications(hub),
  isUsed: (hub) => hub.declarations.hasReceivers || hub.notifications.hasRecords,
  review: (hub, ctx) => hub.notifications.review(ctx),
  nextDeadline: (hub) => hub.notifications.nextDeadline(),
  recordChanged: (hub, { origin, key, body }) => hub.notifications.changed(origin, key, body),
  announced: (hub, announcement, ctx) => hub.notifications.announce(announcement, ctx),
  events: { posted: (hub, { id, outcome }, ctx) => hub.notifications.posted(id, outcome, ctx) },
  requests: {
    "notifications-list": {
      ...LISTING,
      access: inNamespace,
      answer: (hub, request, _, asked) => answered(hub.notifications.list(forCaller(request, asked))),
    },
    "notifications-test": {
      ...WRITE,
      audit: ({ namespace }) => ({ action: "notifications.test", target: namespace }),
      access: inNamespace,
      answer: (hub, request, ctx, asked) => hub.notifications.test(forCaller(request, asked), ctx),
    },
  },
};
