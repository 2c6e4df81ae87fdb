/** Receives the handshake times of agents and clients, and answers with the rules for their probes. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import { MAX_PATHS, MAX_RTT_MS } from "../../../../hub-core/catalog/routing/index.ts";
import { opens, requires } from "../../filters/auth/index.ts";
import type { Call, EdgeEnv } from "../../filters/edge-env.ts";
import { body, coordinatesSchema, idSchema, json, problems, refuseInvalid } from "../../filters/http/index.ts";

const measuredSchema = z
  .object({
    coordinates: coordinatesSchema,
    paths: z
      .array(
        z.object({
          to: idSchema,
          rtt_ms: z.number().positive().max(MAX_RTT_MS).openapi({ description: "The time of a TCP handshake" }),
          age_ms: z.number().min(0).openapi({ description: "How long ago the caller last relied on that time" }),
        }),
      )
      .max(MAX_PATHS),
  })
  .openapi("MeasuredPaths");

const rulesSchema = z
  .object({
    probes: z.boolean().openapi({ description: "The federation's `proxy.probes`" }),
    private_endpoints: z.boolean().nullable().openapi({ description: "The federation's `proxy.private_endpoints`" }),
  })
  .openapi("ProbeRules");

const postPaths = createRoute({
  operationId: "reportPaths",
  method: "post",
  path: "/api/latency/paths",
  tags: ["Routing"],
  summary: "Send the round trips that an agent or a client has measured, and get the rules for its probes",
  description:
    "The times count only together with those of another caller at that place. They need an operator's or an agent's token.",
  middleware: opens("/api/route"),
  request: { body: body(measuredSchema) },
  responses: { 200: json(rulesSchema, "The rules"), ...problems },
});

export const pathRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid }).openapi(postPaths, async (c) => {
  const { deployment, keep, sync } = c.env;
  const { coordinates: at, paths } = c.req.valid("json");
  if (paths.length > 0 && (await mayVote(c))) {
    const votes = paths.map(({ to, rtt_ms, age_ms }) => ({ to, rttMs: rtt_ms, ageMs: age_ms }));
    // Callers behind one address share their access link, and so their vote.
    const voter = c.env.clientAddress ?? c.env.caller.subject;
    keep(c.env.hubs.among(sync.candidates).ask({ kind: "paths-measured", voter, at, paths: votes }));
  }
  const { probes, privateEndpoints } = deployment.federation.settings.proxy;
  return c.json({ probes, private_endpoints: privateEndpoints }, 200);
});

/** Every caller that may ask for routes gets the rules. But a caller that may only read must not change the routes of others. */
async function mayVote(c: Call): Promise<boolean> {
  if (await requires("viewer", "agent").check(c)) return false;
  return c.env.caller.role !== "viewer";
}
