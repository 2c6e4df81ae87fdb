/** Returns the caller's identity and role, so that the console can show the permitted actions. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import { SOFTWARE_VERSION } from "../../../../lib/version.ts";
import { refusalOfRevoked, requires } from "../../filters/auth/index.ts";
import type { EdgeEnv } from "../../filters/edge-env.ts";
import { json, problems, refuseInvalid } from "../../filters/http/index.ts";
import { upgradeToSession } from "./upgrade.ts";

const sessionSchema = z
  .looseObject({
    subject: z.string().openapi({ description: "Empty if authentication is off" }),
    role: z.enum(["viewer", "operator", "admin", "agent"]),
    namespaces: z
      .array(z.string())
      .nullable()
      .openapi({ description: "The namespaces that the token is limited to. Null means all" }),
    clusters: z.array(z.string()).nullable().openapi({ description: "The clusters of an agent's token" }),
    services: z.array(z.string()).nullable().openapi({ description: "The services that an agent's token names" }),
    federation: z.string(),
    region: z.string().openapi({ description: "The region of the answering edge" }),
    version: z.string(),
  })
  .openapi("Session");

const getSession = createRoute({
  operationId: "getSession",
  method: "get",
  path: "/api/session",
  tags: ["Health"],
  summary: "Get the caller's identity and permissions",
  description:
    "With `Upgrade: websocket`, this opens a session instead. A session carries many concurrent requests for keys, leases, proposals, watches and routes. " +
    "Send frames of the form `[{id, method, path, headers?, body?, timeout_ms?}]`, and receive `[{id, status, headers, body}]`.",
  middleware: [requires("viewer", "agent"), upgradeToSession] as const,
  responses: { 200: json(sessionSchema, "The token's subject and role, and the federation's name"), ...problems },
});

export const sessionRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid }).openapi(getSession, async (c) => {
  const refusal = await refusalOfRevoked(c);
  if (refusal) return refusal;
  const { caller, deployment } = c.env;
  const { role, subject, namespaces, clusters, services } = caller;
  return c.json(
    {
      subject,
      role: role ?? "viewer",
      namespaces: namespaces ? [...namespaces] : null,
      clusters: clusters ? [...clusters] : null,
      services: services ? [...services] : null,
      federation: deployment.federation.name,
      region: deployment.region.id,
      version: SOFTWARE_VERSION,
    },
    200,
  );
});
