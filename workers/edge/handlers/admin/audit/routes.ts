/** Route that lists the audit log. */
import { createRoute, OpenAPIHono } from "@hono/zod-openapi";
import { requires } from "../../../filters/auth/index.ts";
import type { EdgeEnv } from "../../../filters/edge-env.ts";
import { jsonOf, problems, refuseInvalid, sendProblem } from "../../../filters/http/index.ts";
import { type AuditAnswer, gatherAudit } from "./gather.ts";
import { auditPageSchema, auditQuerySchema } from "./schemas.ts";

const getAudit = createRoute({
  operationId: "listAuditEntries",
  method: "get",
  path: "/admin/audit",
  tags: ["Administration"],
  summary: "List the audit log of all hubs, newest first",
  middleware: requires("admin"),
  request: { query: auditQuerySchema },
  responses: {
    200: jsonOf<AuditAnswer>()(auditPageSchema, "One page of audit entries, and how far back the log is complete"),
    ...problems,
  },
});

export const auditRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid }).openapi(getAudit, async (c) => {
  const reply = await gatherAudit(c, c.req.valid("query"));
  if (!reply.ok) return sendProblem(c, reply.problem);
  return c.json(reply.value, 200);
});
