/** Routes that make a hub `left`: its graceful shutdown, and the removal of a hub that has failed for good. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import { idSchema } from "../../../../hub-core/base/input/schemas.ts";
import type { AnswerTo } from "../../../../hub-core/hub/index.ts";
import { requires } from "../../filters/auth/index.ts";
import type { EdgeEnv } from "../../filters/edge-env.ts";
import {
  choice,
  idempotencyHeader,
  jsonOf,
  mayBeEmpty,
  problems,
  refuseInvalid,
  sendProblem,
} from "../../filters/http/index.ts";
import { ask, writeOptions } from "../../hub-client/index.ts";

const shutdownSchema = z
  .strictObject({
    timeout_ms: z
      .int()
      .min(0)
      .max(600_000)
      .default(30_000)
      .openapi({ description: "Grace period for work in flight. 0 stops the hub immediately" }),
  })
  .openapi("Shutdown");

const shutdownQuery = z.object({
  keep_drain: choice(["true", "false"]).optional().openapi({
    description: "true: a drained hub is still drained at its next start. By default it accepts work again",
  }),
  keep_quorum: choice(["true", "false"]).optional().openapi({
    description: "true: answer 409 quorum_needed and keep running if a group would have no quorum without the hub",
  }),
  keep_vote: choice(["true", "false"]).optional().openapi({
    description: "true: stay a voter of each group that does not need all its voters. keep_quorum=true overrides it",
  }),
});

const departureSchema = z
  .looseObject({
    hub_id: z.string(),
    state: z.enum(["finishing", "left"]),
    requests: z.int().openapi({ description: "Number of pending consensus requests" }),
    clusters: z.int().openapi({ description: "Number of clusters not handed over yet" }),
    groups: z.array(z.string()).openapi({ description: "Groups that still need the hub as leader or voter" }),
    leaves_by: z.iso.datetime().optional().openapi({ description: "The deadline of a shutdown in progress" }),
    left_at: z.iso.datetime().optional(),
    incarnation: z.int().optional(),
    told: z.array(z.string()).optional().openapi({ description: "The linked hubs that were notified directly" }),
    last_voter_of: z
      .array(z.string())
      .optional()
      .openapi({ description: "Groups in which no hub stays. They accept writes again only with this hub" }),
  })
  .openapi("Departure");

const postShutdown = createRoute({
  operationId: "shutDownHub",
  method: "post",
  path: "/admin/shutdown",
  tags: ["Administration"],
  summary: "Shut a hub down gracefully",
  middleware: [requires("admin"), mayBeEmpty] as const,
  request: {
    headers: idempotencyHeader,
    query: shutdownQuery,
    body: { required: false, content: { "application/json": { schema: shutdownSchema } } },
  },
  responses: {
    202: jsonOf<AnswerTo<"shutdown">>()(departureSchema, "The progress of the shutdown. Repeat the request to poll it"),
    ...problems,
  },
});

const removedSchema = z.looseObject({ hub_id: z.string(), state: z.literal("left") }).openapi("RemovedHub");

const deleteHub = createRoute({
  operationId: "removeHub",
  method: "delete",
  path: "/admin/hubs/{id}",
  tags: ["Administration"],
  summary: "Declare that a failed hub is gone for good",
  middleware: requires("admin"),
  request: { params: z.object({ id: idSchema }), headers: idempotencyHeader },
  responses: {
    200: jsonOf<AnswerTo<"hub-remove">>()(removedSchema, "The hub counts as left until it starts again"),
    ...problems,
  },
});

export const shutdownRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid })
  .openapi(postShutdown, async (c) => {
    const { hubs } = c.env;
    // The validated body is undefined if the request had none.
    const { timeout_ms: withinMs } = c.req.valid("json") ?? {};
    const { idempotencyKey } = writeOptions(c);
    const query = c.req.valid("query");
    const question = {
      kind: "shutdown",
      ...(withinMs === undefined ? {} : { withinMs }),
      keepsDrain: query.keep_drain === "true",
      keepsQuorum: query.keep_quorum === "true",
      keepsVote: query.keep_vote === "true",
      idempotencyKey,
    } as const;
    // Do not fail over: if the hub is slow, that would shut down a second hub.
    const { reply } = await hubs.askAt(hubs.candidates[0] ?? "", question);
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value, 202);
  })
  .openapi(deleteHub, async (c) => {
    const { idempotencyKey } = writeOptions(c);
    const reply = await ask(c, { kind: "hub-remove", hubId: c.req.valid("param").id, idempotencyKey });
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value, 200);
  });
