/** Routes for gossip statistics and test messages. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import type { Json } from "../../../../hub-core/base/types.ts";
import { METADATA_BYTES } from "../../../../hub-core/base/wire/catalog.ts";
import type { AnswerTo } from "../../../../hub-core/hub/index.ts";
import { requires } from "../../filters/auth/index.ts";
import type { EdgeEnv } from "../../filters/edge-env.ts";
import {
  anyJson,
  boundedJson,
  idempotencyHeader,
  idSchema,
  jsonOf,
  mayBeEmpty,
  problems,
  refuseInvalid,
  sendProblem,
} from "../../filters/http/index.ts";
import { ask, writeOptions } from "../../hub-client/index.ts";

export const gossipStatsSchema = z
  .looseObject({
    group: z.record(
      z.string(),
      z.looseObject({
        strategy: z.string(),
        fanout: z.int(),
        interval_ms: z.number(),
        rounds: z.int(),
        messages_sent: z.int(),
        messages_received: z.int(),
        duplicates: z.int(),
        bytes_sent: z.int(),
        bytes_received: z.int(),
        compressed_ratio: z.number(),
        queue_depth: z.int(),
        last_anti_entropy_at: z.iso.datetime().nullable(),
        peers: z.array(z.unknown()),
      }),
    ),
  })
  .openapi("GossipStats");

export const testMessageSchema = z
  .strictObject({
    payload: boundedJson(anyJson, METADATA_BYTES).optional(),
  })
  .openapi("TestMessage");

export const testMessageStartedSchema = z
  .looseObject({ message_id: z.string(), expected: z.array(z.string()) })
  .openapi("TestMessageStarted");

export const testMessageReportSchema = z
  .looseObject({
    message_id: z.string(),
    started_at: z.iso.datetime(),
    complete: z.boolean(),
    delivered: z.array(z.looseObject({ hub_id: z.string(), after_ms: z.number(), hops: z.int() })),
    missing: z.array(z.string()),
  })
  .openapi("TestMessageReport");

const getStats = createRoute({
  operationId: "getGossipStats",
  method: "get",
  path: "/api/gossip/stats",
  tags: ["Gossip"],
  summary: "Get gossip statistics per group",
  middleware: requires("viewer"),
  responses: { 200: jsonOf<AnswerTo<"gossip-stats">>()(gossipStatsSchema, "Counters by group"), ...problems },
});

const postTestMessage = createRoute({
  operationId: "sendTestMessage",
  method: "post",
  path: "/api/gossip/test-message",
  tags: ["Gossip"],
  summary: "Send a test message that every hub acknowledges",
  middleware: [requires("operator"), mayBeEmpty] as const,
  request: {
    headers: idempotencyHeader,
    body: { required: false, content: { "application/json": { schema: testMessageSchema } } },
  },
  responses: {
    202: jsonOf<AnswerTo<"test-message-start">>()(testMessageStartedSchema, "The message was sent"),
    ...problems,
  },
});

const getTestMessage = createRoute({
  operationId: "getTestMessage",
  method: "get",
  path: "/api/gossip/test-message/{id}",
  tags: ["Gossip"],
  summary: "Get the delivery report of a test message",
  middleware: requires("viewer"),
  request: { params: z.object({ id: idSchema }) },
  responses: {
    200: jsonOf<AnswerTo<"test-message-report">>()(testMessageReportSchema, "Receipts so far"),
    ...problems,
  },
});

export const gossipRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid })
  .openapi(getStats, async (c) => {
    const reply = await ask(c, { kind: "gossip-stats" });
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value, 200);
  })
  .openapi(postTestMessage, async (c) => {
    const { payload } = c.req.valid("json");
    const { idempotencyKey } = writeOptions(c);
    const reply = await ask(c, {
      kind: "test-message-start",
      payload: (payload ?? null) as Json,
      ...(idempotencyKey === undefined ? {} : { idempotencyKey }),
    });
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value, 202);
  })
  .openapi(getTestMessage, async (c) => {
    const reply = await ask(c, { kind: "test-message-report", messageId: c.req.valid("param").id });
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value, 200);
  });
