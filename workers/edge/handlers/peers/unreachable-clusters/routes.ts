/** Receives reports of unreachable clusters from the edges of other regions. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import type { MiddlewareHandler } from "hono";
import { bearerToken } from "../../../../../durable-objects/links/index.ts";
import { forPeers } from "../../../filters/auth/index.ts";
import type { EdgeEnv } from "../../../filters/edge-env.ts";
import { body, idSchema, problems, refuseInvalid, sendProblem } from "../../../filters/http/index.ts";
import { MAX_DOUBTS_AT_ONCE } from "../../../isolate/doubts/doubts.ts";
import { checkAt } from "../../../isolate/doubts/report-to-owner.ts";
import { isPeer } from "../is-peer.ts";

/** Verifies the peer token before input validation, so that unauthenticated callers always get 401. */
const proven: MiddlewareHandler<EdgeEnv> = async (c, next) => {
  const { deployment, peerKeys } = c.env;
  const token = bearerToken(c.req.header("authorization"));
  const gate = { federation: deployment.federation.name, region: deployment.region.id, keys: peerKeys };
  if (token !== null && (await isPeer(token, c.req.param("hub_id") ?? "", gate))) return next();
  const detail = "This endpoint requires a token signed with the federation's peer key.";
  return sendProblem(c, { status: 401, code: "unauthenticated", detail });
};

const postDoubts = createRoute({
  operationId: "reportUnreachableClusters",
  method: "post",
  path: "/peer/{hub_id}/doubts",
  tags: ["Peering"],
  summary: "Report unreachable clusters to their hub, which checks them at once",
  middleware: [forPeers, proven] as const,
  request: {
    params: z.object({ hub_id: idSchema }),
    body: body(z.object({ clusters: z.array(idSchema).min(1).max(MAX_DOUBTS_AT_ONCE) })),
  },
  responses: { 202: { description: "The health checks were requested" }, ...problems },
});

export const doubtRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid }).openapi(postDoubts, async (c) => {
  const { hub_id } = c.req.valid("param");
  if (!c.env.deployment.hosted.includes(hub_id)) {
    return sendProblem(c, { status: 404, code: "hub_unknown", detail: `Hub ${hub_id} is not hosted in this region.` });
  }
  await checkAt(hub_id, c.req.valid("json").clusters, c.env.hubs);
  return c.body(null, 202);
});
