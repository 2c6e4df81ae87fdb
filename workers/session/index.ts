/** Returns the caller's identity and role, so that the console can show the permitted actions. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import { SOFTWARE_VERSION } from "../../durable-objects/version.ts";
import { refusalOfRevoked, requires } from "../auth/index.ts";
import type { EdgeEnv } from "../edge-env.ts";
import { json, problems, refuseInvalid } from "../http/index.ts";

const sessionSchema = z
  .looseObject({
    subject: z.string().openapi({ description: "Empty where authentication is off" }),
    role: z.enum(["viewer", "operator", "admin"]),
    namespaces: z
      .array(z.string())
      .nullable()
      .openapi({ description: "Whose clusters and keys the token may change; null: all" }),
    federation: z.string(),
    region: z.string().openapi({ description: "Of the edge that answered" }),
    version: z.string(),
  })
  .openapi("Session");

const getSession = createRoute({
  operationId: "getSession",
  method: "get",
  path: "/api/session",
  tags: ["Health"],
  summary: "Whose token this is, and what it may do",
  middleware: requires("viewer"),
  responses: { 200: json(sessionSchema, "The token's subject and role, and which federation this is"), ...problems },
});

export const sessionRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid }).openapi(getSession, async (c) => {
  const refusal = await refusalOfRevoked(c);
  if (refusal) return refusal;
  const { caller, deployment } = c.env;
  const { role, subject, namespaces } = caller;
  return c.json(
    {
      subject,
      role: role ?? "viewer",
      namespaces: namespaces ? [...namespaces] : null,
      federation: deployment.federation.name,
      region: deployment.region.id,
      version: SOFTWARE_VERSION,
    },
    200,
  );
});
