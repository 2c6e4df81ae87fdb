/** Routes that look up and replay past routing decisions. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import type { Context } from "hono";
import { beyondToken, covers } from "../../../../hub-core/base/namespaces.ts";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import type { AnswerTo, ReplyTo } from "../../../../hub-core/hub/index.ts";
import { requires } from "../../filters/auth/index.ts";
import type { EdgeEnv } from "../../filters/edge-env.ts";
import { idSchema, jsonOf, problems, refuseInvalid, sendProblem } from "../../filters/http/index.ts";
import { ask, reading } from "../../hub-client/index.ts";
import { type Decision, decisionSchema } from "./route/index.ts";

const madeSchema = z
  .looseObject({
    decision_id: z.string(),
    made_at: z.iso.datetime(),
    catalog_version: z.int(),
    question: z.looseObject({ service: z.string() }),
    replayable: z.boolean().openapi({ description: "True while the route's catalog version is retained" }),
  })
  .openapi("MadeDecision");

const getDecision = createRoute({
  operationId: "getDecision",
  method: "get",
  path: "/api/decisions/{id}",
  tags: ["Routing"],
  summary: "Get the inputs of a past route",
  middleware: requires("viewer"),
  request: { params: z.object({ id: idSchema }) },
  responses: {
    200: jsonOf<AnswerTo<"decision-get">>()(madeSchema, "The route's query, time and catalog version"),
    ...problems,
  },
});

const postReplay = createRoute({
  operationId: "replayDecision",
  method: "post",
  path: "/api/decisions/{id}/replay",
  tags: ["Routing"],
  summary: "Replay a route against its original catalog",
  middleware: requires("viewer"),
  request: { params: z.object({ id: idSchema }) },
  responses: {
    200: jsonOf<Decision>()(
      decisionSchema,
      "The original response, byte for byte. Fails with 410 `compacted` if the catalog version is no longer retained",
    ),
    ...problems,
  },
});

export const replayRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid })
  .openapi(getDecision, async (c) => {
    const reply = await madeDecision(c, c.req.valid("param").id);
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value, 200);
  })
  .openapi(postReplay, async (c) => {
    const made = await madeDecision(c, c.req.valid("param").id);
    if (!made.ok) return sendProblem(c, made.problem);
    const decisionId = c.req.valid("param").id;
    const instead = { ...reading(c, `${pathOf(decisionId)}/replay`), method: "POST" };
    const reply = await ask(c, { kind: "decision-replay", decisionId }, { instead });
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value as Decision, 200);
  });

/** Looks up a decision. It must be within the caller's namespaces, unless the caller may ask for any route. */
async function madeDecision(c: Context<EdgeEnv>, decisionId: string): Promise<ReplyTo<"decision-get">> {
  await c.env.reporter.flushDecisions();
  const made = await ask(c, { kind: "decision-get", decisionId }, { instead: reading(c, pathOf(decisionId)) });
  const { binding, caller, deployment } = c.env;
  const isOpen = !binding && deployment.federation.settings.security.open.includes("/api/route");
  const { namespaces = null } = caller;
  if (!made.ok || isOpen || covers(namespaces, made.value.question.namespace ?? DEFAULT_NAMESPACE)) return made;
  return beyondToken("the route belongs to another namespace", namespaces);
}

const pathOf = (decisionId: string): string => `/api/decisions/${encodeURIComponent(decisionId)}`;
