/** Routes that drain and undrain a hub. A draining hub hands over its work but keeps serving requests. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import type { AnswerTo } from "../../../../hub-core/hub/index.ts";
import { requires } from "../../filters/auth/index.ts";
import type { EdgeEnv } from "../../filters/edge-env.ts";
import { idempotencyHeader, jsonOf, problems, refuseInvalid, sendProblem } from "../../filters/http/index.ts";
import { writeOptions } from "../../hub-client/index.ts";

const drainSchema = z
  .looseObject({
    hub_id: z.string(),
    draining: z.boolean(),
    clusters: z.int().openapi({ description: "Number of clusters that the hub has not handed over yet" }),
    coordinates: z.array(z.string()).openapi({ description: "Groups that the hub still coordinates" }),
    groups: z.array(z.string()).openapi({ description: "Groups that still need the hub as leader or voter" }),
    handed_over: z
      .boolean()
      .openapi({ description: "True once the draining hub has handed over everything that it can" }),
  })
  .openapi("Drain");

const postDrain = createRoute({
  operationId: "drainHub",
  method: "post",
  path: "/admin/drain",
  tags: ["Administration"],
  summary: "Drain a hub, which hands over its clusters and leadership",
  middleware: requires("admin"),
  request: { headers: idempotencyHeader },
  responses: {
    200: jsonOf<AnswerTo<"drain">>()(drainSchema, "The progress of the drain. Repeat the request to poll it"),
    ...problems,
  },
});

const postUndrain = createRoute({
  operationId: "undrainHub",
  method: "post",
  path: "/admin/undrain",
  tags: ["Administration"],
  summary: "Return a drained or shut down hub to service",
  middleware: requires("admin"),
  request: { headers: idempotencyHeader },
  responses: {
    200: jsonOf<AnswerTo<"drain">>()(drainSchema, "The hub is in service, and its clusters will be handed back"),
    ...problems,
  },
});

export const drainRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid })
  .openapi(postDrain, async (c) => {
    const { hubs } = c.env;
    // Do not fail over: if the hub is slow, that would drain a second hub.
    const { idempotencyKey } = writeOptions(c);
    const { reply } = await hubs.askAt(hubs.candidates[0] ?? "", { kind: "drain", idempotencyKey });
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value, 200);
  })
  .openapi(postUndrain, async (c) => {
    const { hubs } = c.env;
    const { idempotencyKey } = writeOptions(c);
    const ask = () => hubs.askAt(hubs.candidates[0] ?? "", { kind: "undrain", idempotencyKey });
    const first = await ask();
    // A hub that had left restarts without replying, so ask the new instance.
    const isAway = !first.reply.ok && first.reply.problem.code === "hub_unreachable";
    const { reply } = isAway ? await ask() : first;
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json(reply.value, 200);
  });
