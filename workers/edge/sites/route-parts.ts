/** The parts that the routes of sites share. */
import { OpenAPIHono } from "@hono/zod-openapi";
import type { Context } from "hono";
import type { Reply } from "../../../hub-core/base/problem.ts";
import { requires } from "../filters/auth/index.ts";
import type { EdgeEnv } from "../filters/edge-env.ts";
import { refuseInvalid, sendProblem } from "../filters/http/index.ts";

export const reading = { method: "get" as const, tags: ["Sites"], middleware: requires("viewer") };
export const writing = { method: "post" as const, tags: ["Sites"], middleware: requires("operator", "namespace") };

export const newRoutes = (): OpenAPIHono<EdgeEnv> => new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid });

export async function sendReply<T extends object>(c: Context, asking: Reply<T> | Promise<Reply<T>>) {
  const reply = await asking;
  return reply.ok ? c.json(reply.value, 200) : sendProblem(c, reply.problem);
}
