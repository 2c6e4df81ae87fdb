/** Routes that list and choose the active clusters of services with `failover: single_active`. */
import { createRoute, z } from "@hono/zod-openapi";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../../hub-core/base/wire/log.ts";
import {
  type ActiveList,
  type ActiveService,
  awaitsReadiness,
  CHANGE_PHASES,
} from "../../../../hub-core/services/active/answers.ts";
import { requires } from "../../filters/auth/index.ts";
import { body, idempotencyHeader, idSchema, jsonOf, problems } from "../../filters/http/index.ts";
import { ask, GROUP, hostedMembers, writeKey } from "../../hub-client/index.ts";
import { inOwnNamespace, newRoutes, reading, sendReply, sitesQuerySchema, writing } from "../route-parts.ts";

const MAX_ERROR_CHARACTERS = 300;

const params = z.object({ name: idSchema });
const target = { namespace: idSchema.default(DEFAULT_NAMESPACE), cluster_id: idSchema };

const promoteSchema = z
  .strictObject({
    ...target,
    force: z
      .boolean()
      .default(false)
      .openapi({ description: "Go ahead even if the cluster is not healthy. A former primary is still refused" }),
    skip_promotion: z
      .boolean()
      .default(false)
      .openapi({ description: "Leave out the webhook or command, because the cluster has been prepared by hand" }),
  })
  .openapi("Promote");

const readmitSchema = z.strictObject(target).openapi("Readmit");

const reportSchema = z
  .strictObject({
    ...target,
    epoch: z.int().min(1),
    attempt: z.int().min(0).openapi({ description: "0 reports during the phase `waiting` that the agent is ready" }),
    error: z.string().max(16_384).nullable().openapi({ description: "Null means success" }),
  })
  .openapi("PromotionResult");

const activeServiceSchema = z
  .object({
    namespace: z.string(),
    service: z.string(),
    cluster_id: z.string().nullable().openapi({ description: "Null before the first choice, and during a promotion" }),
    epoch: z.int(),
    previous: z.string().nullable(),
    since: z.iso.datetime().nullable(),
    reason: z.string(),
    change: z
      .object({
        to: z.string(),
        phase: z.enum(CHANGE_PHASES),
        is_automatic: z.boolean(),
        reason: z.string(),
        started_at: z.iso.datetime(),
        attempt: z.int(),
        error: z.string().nullable().openapi({ description: "Why the last attempt to promote failed" }),
      })
      .nullable(),
    refusal: z.string().optional().openapi({ description: "Why the last change was cancelled before its promotion" }),
    lacks_quorum: z.boolean().openapi({ description: "True if the answering hub gets no leases, and may be behind" }),
    standby: z.string().nullable().openapi({ description: "The cluster that an automatic change would choose now" }),
    former_primaries: z.array(z.string()).optional().openapi({
      description: "The clusters that are no standbys until they are readmitted. Missing without a promotion",
    }),
    automatic_failover: z.boolean(),
    promotion: z.object({ type: z.enum(["webhook", "agent"]), timeout_ms: z.int() }).nullable(),
  })
  .openapi("ActiveService");

const listQuerySchema = sitesQuerySchema.extend({
  promotes: z.enum(["true", "false"]).optional().openapi({
    description: "With false, this call is no sign that the caller will run a promotion that is about to begin",
  }),
});

const listSchema = z.object({ services: z.array(activeServiceSchema), poll_ms: z.number() }).openapi("ActiveServices");

const written = { 200: jsonOf<ActiveService>()(activeServiceSchema, "The service after this call"), ...problems };

const getActive = createRoute({
  ...reading,
  operationId: "listActiveServices",
  path: "/api/active",
  summary: "List the services with a single active cluster, and the changes that are under way",
  middleware: requires("viewer", "agent"),
  request: { query: listQuerySchema },
  responses: { 200: jsonOf<ActiveList>()(listSchema, "The services"), ...problems },
});

const postPromote = createRoute({
  ...writing,
  operationId: "promoteCluster",
  path: "/api/services/{name}/promote",
  summary: "Begin to make a cluster the active one of its service",
  request: { params, headers: idempotencyHeader, body: body(promoteSchema) },
  responses: written,
});

const postReadmit = createRoute({
  ...writing,
  operationId: "readmitCluster",
  path: "/api/services/{name}/readmit",
  summary: "Make a former primary a standby again",
  request: { params, headers: idempotencyHeader, body: body(readmitSchema) },
  responses: written,
});

const postReport = createRoute({
  ...writing,
  middleware: requires("operator", "agent"),
  operationId: "reportPromotion",
  path: "/api/services/{name}/promotion",
  summary: "Report the result of an agent's promotion command",
  request: { params, headers: idempotencyHeader, body: body(reportSchema) },
  responses: written,
});

export const activeRoutes = newRoutes()
  .openapi(getActive, async (c) => {
    const { namespace, promotes } = c.req.valid("query");
    const mayPromote = promotes !== "false" && c.env.caller.role !== "viewer";
    const question = { kind: "active-list", namespace, mayPromote } as const;
    const reply = await ask(c, question);
    // Only a member of the global group can note that somebody is ready.
    const isAwaited = mayPromote && reply.ok && reply.value.services.some(awaitsReadiness);
    if (isAwaited && hostedMembers(GLOBAL_GROUP, c.env.deployment).length === 0) await ask(c, question, { to: GROUP });
    return sendReply(c, reply);
  })
  .openapi(postPromote, async (c) => {
    const {
      namespace,
      cluster_id: clusterId,
      force,
      skip_promotion: skipPromotion,
    } = inOwnNamespace(c, c.req.valid("json"));
    const idempotencyKey = writeKey(c);
    const asked = { namespace, service: c.req.valid("param").name, clusterId, force, skipPromotion, idempotencyKey };
    return sendReply(c, ask(c, { kind: "active-promote", ...asked }));
  })
  .openapi(postReadmit, async (c) => {
    const { namespace, cluster_id: clusterId } = inOwnNamespace(c, c.req.valid("json"));
    const asked = { namespace, service: c.req.valid("param").name, clusterId, idempotencyKey: writeKey(c) };
    return sendReply(c, ask(c, { kind: "active-readmit", ...asked }));
  })
  .openapi(postReport, async (c) => {
    const { error, ...result } = inOwnNamespace(c, c.req.valid("json"));
    const report = { ...result, service: c.req.valid("param").name, error: error === null ? null : oneLine(error) };
    // The epoch and the attempt make a repetition harmless.
    return sendReply(c, ask(c, { kind: "active-report", ...report }, { idempotencyKey: writeKey(c) }));
  });

/** The text may come from a script's output, and goes to terminals and chats. */
function oneLine(text: string): string {
  const characters = [...text.replace(/[\s\p{Cc}\p{Cf}\p{Cs}]+/gu, " ").trim()];
  return characters.slice(0, MAX_ERROR_CHARACTERS).join("") || "the command failed";
}
