/** A hub's recent log lines. They name every change and its author, so they need the same role as the audit trail. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import { LOG_LEVELS } from "../../../../hub-core/base/telemetry/log-events.ts";
import type { AnswerTo } from "../../../../hub-core/hub/index.ts";
import { requires } from "../../filters/auth/index.ts";
import type { EdgeEnv } from "../../filters/edge-env.ts";
import { choice, jsonOf, problems, refuseInvalid, sendProblem } from "../../filters/http/index.ts";
import { ask } from "../../hub-client/index.ts";

export const logQuerySchema = z.object({
  level: choice(LOG_LEVELS).default("debug").openapi({ description: "The lowest level to return" }),
  after: z
    .string()
    .regex(/^[\da-f]{8}\.\d{1,15}$/, "the position of an earlier answer")
    .optional()
    .openapi({ description: "The position of an earlier answer of this hub. Only later lines are returned" }),
});

const logLineSchema = z
  .looseObject({ time: z.iso.datetime(), level: z.enum(LOG_LEVELS), event: z.string(), node_id: z.string() })
  .openapi("LogLine");

export const logPageSchema = z
  .object({
    lines: z.array(logLineSchema),
    position: z.string(),
    gap: z.boolean().openapi({ description: "Lines since `after` were evicted, or may have been lost in a restart" }),
  })
  .openapi("LogPage");

const getLogs = createRoute({
  operationId: "listLogLines",
  method: "get",
  path: "/admin/logs",
  tags: ["Administration"],
  summary: "Get a hub's recent log lines, oldest first",
  middleware: requires("admin"),
  request: { query: logQuerySchema },
  responses: {
    200: jsonOf<AnswerTo<"log-read">>()(logPageSchema, "The lines that the hub has in memory"),
    ...problems,
  },
});

export const logRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid }).openapi(getLogs, async (c) => {
  const reply = await ask(c, { kind: "log-read", ...c.req.valid("query") });
  if (!reply.ok) return sendProblem(c, reply.problem);
  return c.json(reply.value, 200);
});
