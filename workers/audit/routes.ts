/** Route that lists the audit log. */
import { createRoute, OpenAPIHono } from "@hono/zod-openapi";
import type { AnswerTo } from "../../hub-core/hub/index.ts";
import { requires } from "../auth/index.ts";
import type { EdgeEnv } from "../edge-env.ts";
import { jsonOf, problems, refuseInvalid, sendProblem } from "../http/index.ts";
import { ask } from "../hubs/index.ts";
import { auditPageSchema, auditQuerySchema } from "./schemas.ts";

const getAudit = createRoute({
  operationId: "listAuditEntries",
  method: "get",
  path: "/admin/audit",
  tags: ["Administration"],
  summary: "Who changed what, newest first: the latest changes of every hub",
  middleware: requires("admin"),
  request: { query: auditQuerySchema },
  responses: { 200: jsonOf<AnswerTo<"audit-list">>()(auditPageSchema, "A page of changes"), ...problems },
});

export const auditRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid }).openapi(getAudit, async (c) => {
  const reply = await ask(c, { kind: "audit-list", ...c.req.valid("query") });
  if (!reply.ok) return sendProblem(c, reply.problem);
  return c.json(reply.value, 200);
});
