/** OpenAPI route definitions for the runtime configuration. */
import { createRoute } from "@hono/zod-openapi";
import type { AnswerTo } from "../../hub-core/hub/index.ts";
import { requires } from "../auth/index.ts";
import { body, idempotencyHeader, jsonOf, mustNotBeEmpty, problems } from "../http/index.ts";
import { agreedSchema, configSchema, type Decided, decidedSchema } from "./schemas.ts";

const admin = { tags: ["Administration"], middleware: requires("admin") };

export const getConfig = createRoute({
  ...admin,
  operationId: "getConfig",
  method: "get",
  path: "/admin/config",
  summary: "The configuration of a hub as it is in force, and what of it is agreed",
  responses: { 200: jsonOf<AnswerTo<"config">>()(configSchema, "The configuration, without secrets"), ...problems },
});

export const putConfig = createRoute({
  ...admin,
  middleware: [admin.middleware, mustNotBeEmpty] as const,
  operationId: "putConfig",
  method: "put",
  path: "/admin/config",
  summary:
    "Change what may change while hubs run: put to the vote of the global group, in force on every hub once agreed",
  request: { headers: idempotencyHeader, body: body(agreedSchema) },
  responses: {
    200: jsonOf<Decided>()(decidedSchema, "Agreed, and in force"),
    202: jsonOf<Decided>()(decidedSchema, "Open still: look at the proposal"),
    ...problems,
  },
});
