/** One hub's replica of a group's log. `mpreg keep-log` calls these routes at each hub, and they need no quorum. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import { REPAIR_STEPS } from "../../../../hub-core/admin/group-logs/log-repair.ts";
import type { AnswerTo } from "../../../../hub-core/hub/index.ts";
import { requires } from "../../filters/auth/index.ts";
import type { EdgeEnv } from "../../filters/edge-env.ts";
import { body, idSchema, json, jsonOf, problems, refuseInvalid, sendProblem } from "../../filters/http/index.ts";

const params = z.object({ group: idSchema });

const logSchema = z
  .object({
    hub_id: z.string(),
    parent: z.string(),
    peers: z.array(z.object({ hub_id: z.string(), has_left: z.boolean() })),
    replica: z.int(),
    voting_replicas: z.array(z.int()),
    lineage: z.int().openapi({ description: "The id of the log, or 0 if the hub has none" }),
    last_term: z.int(),
    last_index: z.int(),
    keys: z.int(),
    namespaces: z.array(z.string()),
    active: z.record(z.string(), z.string()).openapi({ description: "Active clusters, by NAMESPACE/SERVICE" }),
    is_stopped: z.boolean(),
    is_current: z.boolean().openapi({ description: "The hub has applied an entry of the present leader" }),
    voter_loss: z.enum(["none", "quorum", "writes"]).openapi({ description: "What was lost with replaced disks" }),
  })
  .openapi("GroupLog");

const exportSchema = z
  .object({
    keys: z.array(z.looseObject({ key: z.string(), value: z.unknown() })),
    declarations: z.array(z.unknown()).openapi({ description: "On the first page, with secrets" }),
    next_cursor: z.string().nullable(),
  })
  .openapi("GroupLogExport");

const repairSchema = z
  .strictObject({
    step: z.enum(REPAIR_STEPS),
    keep: z.int().min(1).openapi({ description: "The lineage of the log that stays" }),
    namespace: idSchema.optional().openapi({ description: "The namespace to republish" }),
  })
  .openapi("GroupLogRepair");

const getLog = createRoute({
  operationId: "getGroupLog",
  method: "get",
  path: "/admin/groups/{group}/log",
  tags: ["Administration"],
  summary: "Describe the log that a hub holds for a group",
  middleware: requires("admin"),
  request: { params },
  responses: { 200: jsonOf<AnswerTo<"group-log-get">>()(logSchema, "The hub's replica"), ...problems },
});

const getKeys = createRoute({
  operationId: "exportGroupLog",
  method: "get",
  path: "/admin/groups/{group}/log/keys",
  tags: ["Administration"],
  summary: "Export the keys of a hub's log, including unconfirmed writes",
  middleware: requires("admin"),
  request: { params, query: z.object({ cursor: z.string().optional() }) },
  responses: { 200: json(exportSchema, "A page of keys"), ...problems },
});

const postRepair = createRoute({
  operationId: "repairGroupLog",
  method: "post",
  path: "/admin/groups/{group}/log",
  tags: ["Administration"],
  summary: "Take one step of mpreg keep-log, which may be repeated",
  middleware: requires("admin"),
  request: { params, body: body(repairSchema) },
  responses: { 200: json(repairSchema, "The step that was taken"), ...problems },
});

/** No request fails over, because another hub may hold another log. */
export const groupLogRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid })
  .openapi(getLog, async (c) => {
    const { hubs } = c.env;
    const { reply } = await hubs.askAt(hubs.candidates[0] ?? "", { kind: "group-log-get", ...c.req.valid("param") });
    return reply.ok ? c.json(reply.value, 200) : sendProblem(c, reply.problem);
  })
  .openapi(getKeys, async (c) => {
    const { hubs } = c.env;
    const asked = { ...c.req.valid("param"), ...c.req.valid("query") };
    const { reply } = await hubs.askAt(hubs.candidates[0] ?? "", { kind: "group-log-export", ...asked });
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value as unknown as z.infer<typeof exportSchema>, 200);
  })
  .openapi(postRepair, async (c) => {
    const { hubs } = c.env;
    const asked = { ...c.req.valid("param"), ...c.req.valid("json") };
    const { reply } = await hubs.askAt(hubs.candidates[0] ?? "", { kind: "group-log-repair", ...asked });
    return reply.ok ? c.json(c.req.valid("json"), 200) : sendProblem(c, reply.problem);
  });
