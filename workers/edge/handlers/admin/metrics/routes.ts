/** Serves Prometheus metrics for all hubs of this region, or for the addressed hub. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import { requires } from "../../../filters/auth/index.ts";
import type { EdgeEnv } from "../../../filters/edge-env.ts";
import { problems, refuseInvalid, sendProblem } from "../../../filters/http/index.ts";
import { EXPOSITION_TYPE, exposition } from "./exposition.ts";

const getMetrics = createRoute({
  operationId: "getMetrics",
  method: "get",
  path: "/metrics",
  tags: ["Health"],
  summary: "Get metrics in the Prometheus text format",
  middleware: requires("viewer"),
  // A validated query would become a required argument of the typed client.
  parameters: [
    {
      name: "names",
      in: "query",
      required: false,
      schema: { type: "string" },
      description: "Only these metrics, separated by commas",
    },
  ],
  responses: {
    200: { description: "Text exposition format 0.0.4", content: { "text/plain": { schema: z.string() } } },
    ...problems,
  },
});

export const metricsRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid }).openapi(getMetrics, async (c) => {
  const { hubs, deployment } = c.env;
  await c.env.reporter.flushCounts();
  const asked = await hubs.askEach({ kind: "metrics" });
  const snapshots = asked.flatMap(({ hubId, reply }) =>
    reply.ok ? [{ shared: { hub: hubId, region: deployment.region.id }, metrics: reply.value }] : [],
  );
  if (snapshots.length === 0) {
    const refusal = asked.find(({ reply }) => !reply.ok && reply.problem.status === 401)?.reply;
    if (refusal?.ok === false) return sendProblem(c, refusal.problem);
    const detail = `no answer from ${hubs.candidates.join(", ")}`;
    return sendProblem(c, { status: 503, code: "hub_unreachable", detail });
  }
  const names = c.req.query("names")?.match(/\w+/g) ?? null;
  return c.text(exposition(snapshots, names), 200, { "content-type": EXPOSITION_TYPE });
});
