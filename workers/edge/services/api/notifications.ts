/** Routes that list the deliveries of notifications, and send a test message. */
import { createRoute, z } from "@hono/zod-openapi";
import { DEFAULT_NAMESPACE, type DurationMs } from "../../../../hub-core/base/types.ts";
import type { AnswerTo } from "../../../../hub-core/hub/index.ts";
import { RECEIVER_TYPES } from "../../../../hub-core/services/declaration/declaration.ts";
import { DELIVERY_STATES, PHASES } from "../../../../hub-core/services/notifications/records.ts";
import { sleep } from "../../../../lib/waits.ts";
import { body, idempotencyHeader, idSchema, jsonOf, problems, sendProblem } from "../../filters/http/index.ts";
import { ask, writeKey } from "../../hub-client/index.ts";
import { inOwnNamespace, newRoutes, reading, sendReply, sitesQuerySchema, writing } from "../route-parts.ts";

/** A receiver has 15 s to respond. */
const TESTED_WITHIN_MS: DurationMs = 20_000;
const POLL_MS: DurationMs = 200;

const deliveries = z.array(
  z.looseObject({
    id: z.string().openapi({ description: "The `webhook-id` of every attempt" }),
    event_id: z.string().openapi({ description: "The id of the incident or of the test" }),
    namespace: z.string(),
    receiver: z.string(),
    phase: z.enum(PHASES),
    summary: z.string(),
    state: z.enum(DELIVERY_STATES),
    attempts: z.int(),
    detail: z.string().openapi({ description: "The result of the last attempt, or the reason why there is none" }),
    at: z.iso.datetime(),
    updated_at: z.iso.datetime(),
  }),
);

const receiver = z.looseObject({
  namespace: z.string(),
  name: z.string(),
  type: z.enum(RECEIVER_TYPES),
  state: z.enum(["ok", "failing", "unused"]).openapi({ description: "The result of the latest attempt" }),
  waiting: z.int(),
  last_error: z.string().nullable(),
});

const unnotified = z.array(z.string()).optional().openapi({
  description: "The namespaces that have clusters but no receiver, as far as the caller may read them. At most 500",
});

const listSchema = z
  .looseObject({ receivers: z.array(receiver), deliveries, namespaces_without_receivers: unnotified })
  .openapi("Notifications");
const testedSchema = z.looseObject({ event_id: z.string(), deliveries }).openapi("TestedNotifications");
const testSchema = z
  .strictObject({
    namespace: idSchema.default(DEFAULT_NAMESPACE),
    name: idSchema.optional().openapi({ description: "Default: all receivers of the namespace" }),
  })
  .openapi("TestNotifications");

const getNotifications = createRoute({
  ...reading,
  operationId: "listNotifications",
  path: "/api/notifications",
  summary: "List the receivers of notifications, and the latest 500 deliveries",
  request: { query: sitesQuerySchema },
  responses: { 200: jsonOf<AnswerTo<"notifications-list">>()(listSchema, "The newest delivery is first"), ...problems },
});

const postTest = createRoute({
  ...writing,
  operationId: "testNotifications",
  path: "/api/notifications/test",
  summary: "Send a test message, and wait for the receivers' responses",
  request: { headers: idempotencyHeader, body: body(testSchema) },
  responses: {
    200: jsonOf<AnswerTo<"notifications-test">>()(testedSchema, "One delivery for each receiver, also if it failed"),
    ...problems,
  },
});

export const notificationRoutes = newRoutes()
  .openapi(getNotifications, (c) => sendReply(c, ask(c, { kind: "notifications-list", ...c.req.valid("query") })))
  .openapi(postTest, async (c) => {
    const { namespace, name } = inOwnNamespace(c, c.req.valid("json"));
    const started = await ask(c, {
      kind: "notifications-test",
      namespace,
      name,
      eventId: `test-${writeKey(c)}`,
    });
    if (!started.ok) return sendProblem(c, started.problem);
    let { deliveries } = started.value;
    const deadline = Date.now() + TESTED_WITHIN_MS;
    while (deliveries.some(({ state }) => state === "pending") && Date.now() < deadline) {
      await sleep(POLL_MS);
      const listed = await ask(c, { kind: "notifications-list", namespace });
      if (listed.ok)
        deliveries = deliveries.map((old) => listed.value.deliveries.find(({ id }) => id === old.id) ?? old);
    }
    return c.json({ ...started.value, deliveries }, 200);
  });
