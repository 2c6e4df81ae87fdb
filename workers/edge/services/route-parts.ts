/** The parts that the routes of all features share. */
import { OpenAPIHono, z } from "@hono/zod-openapi";
import type { Context } from "hono";
import { impliedNamespace } from "../../../hub-core/base/namespaces.ts";
import type { Reply } from "../../../hub-core/base/problem.ts";
import { DEFAULT_NAMESPACE } from "../../../hub-core/base/types.ts";
import { requires } from "../filters/auth/index.ts";
import type { EdgeEnv } from "../filters/edge-env.ts";
import { exactBody, idSchema, refuseInvalid, sendProblem } from "../filters/http/index.ts";

export const reading = { method: "get" as const, tags: ["Sites"], middleware: requires("viewer") };
export const writing = { method: "post" as const, tags: ["Sites"], middleware: requires("operator", "namespace") };

export const namespaceQuerySchema = z.object({ namespace: idSchema.default(DEFAULT_NAMESPACE) });
export const sitesQuerySchema = z.object({
  namespace: idSchema.optional().openapi({ description: "Default: all that the token may read" }),
});

export const newRoutes = (): OpenAPIHono<EdgeEnv> => new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid });

/**
 * Replaces the schema's default namespace if the caller is a binding with a single namespace. With several, a guess
 * could change the wrong sites.
 */
export function inOwnNamespace<T extends { readonly namespace: string }>(c: Context<EdgeEnv>, input: T): T {
  const limit = c.env.binding?.namespaces;
  const namespace = limit?.length === 1 ? impliedNamespace(limit) : undefined;
  if (namespace === undefined) return input;
  const named = c.req.query("namespace") ?? (exactBody(c) as { namespace?: unknown } | undefined)?.namespace;
  return named === undefined ? { ...input, namespace } : input;
}

export async function sendReply<T extends object>(c: Context, asking: Reply<T> | Promise<Reply<T>>) {
  const reply = await asking;
  return reply.ok ? c.json(reply.value, 200) : sendProblem(c, reply.problem);
}
